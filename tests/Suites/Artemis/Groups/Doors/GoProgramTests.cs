using System.Diagnostics;
using System.Net.Sockets;
using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>Go and static programs of an ordinary user. Without --files, only undo records restore files.</summary>
[Trait("Category", "Long")]
public sealed class GoProgramTests
{
    [Fact]
    public Task A_static_server_survives_kills() => SurvivesKillsAsync(GoPrograms.Debian, "exe", byScript: false);

    [Theory]
    [InlineData(GoPrograms.Debian, "exe", true)]
    [InlineData(GoPrograms.Current, "exe", false)]
    [InlineData(GoPrograms.Current, "pie", true)]
    public Task Other_builds_survive_kills(string compiler, string mode, bool byScript) =>
        SurvivesKillsAsync(compiler, mode, byScript);

    [Fact]
    public async Task The_status_names_an_outside_socket_unless_it_is_ignored()
    {
        string server = await GoPrograms.OrdersAsync(GoPrograms.Debian);
        await using Doored doored = new();
        using Socket cache = Listening("cache"), database = Listening("database");

        doored.Up(
            "--door", $"127.0.0.1:{doored.Port}=p:8080", "--ignore", "cache", "--",
            "env", "SOCKETS=cache database", server);

        await doored.UntilAsync(
            () => GroupStatus.Read(doored.Group, DateTimeOffset.UtcNow).Has(StatusProblem.UncoveredSocket),
            "a socket is reported");
        Assert.Equal(1, await doored.CcrctlAsync("status", "p"));
        Assert.Equal(0, await doored.CcrctlAsync("stop", "p"));
        Assert.Matches(@"through '[^']*/database'\.", doored.Said);

        Socket Listening(string name)
        {
            string path = Path.Combine(doored.Work.Folder, name);
            Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            socket.Bind(new UnixDomainSocketEndPoint(path));
            socket.Listen();
            NamedFiles.SetRights(path, 0x1FF);
            return socket;
        }
    }

    [Fact]
    public async Task A_static_program_sees_the_same_start_as_outside_a_group()
    {
        await using Doored doored = new();
        doored.Work.Write("start", $$"""
            export PATH=/usr/bin WORD='two words'
            [ -e service ] || cp {{Rounds.Named("describes")}} service
            printf '#! ./service one argument \n' > script; chmod +x script; ln -sf service link
            ./service a ''
            ./script b
            env PATH=/nowhere:. link c
            env -i LD_PRELOAD=libm.so.6 ./service again
            python3 -c 'import os; os.waitpid(os.posix_spawn("service", ["s"], {}), 0)'
            python3 -c 'import os; os.execve(os.open("service", os.O_PATH), ["s", "nameless"], {})'
            exec ./service last
            """);
        using Process outside = OrdinaryUser.Start(doored.Work, "env -i sh start", isPiped: true);
        string expected = await outside.StandardOutput.ReadToEndAsync();

        doored.Run("--door", $"127.0.0.1:{doored.Port}=p:80", "--", "sh", "-c", "exec env -i sh start > output");

        Assert.True(await doored.Serving.WaitAsync(Doored.Patience) == 0, doored.Said);
        Assert.Equal(8, expected.Count(c => c == '\n'));
        Assert.Equal(expected, doored.Work.Said());
    }

    /// <summary>A container's filter denies one option of prctl (157): PR_SET_SECCOMP, or PR_SET_MM.</summary>
    [Theory]
    [InlineData("like_go", 22, "denies prctl(PR_SET_SECCOMP)")]
    [InlineData("describes", 22, "denies prctl(PR_SET_SECCOMP)")]
    [InlineData("describes", 35, "PR_SET_MM")]
    public async Task Where_the_system_forbids_it_the_start_is_refused(string program, int option, string cause)
    {
        using Work work = new();
        NamedFiles.SetRights(work.Folder, 0x1FF);
        string ccrctl = Path.Combine(AppContext.BaseDirectory, "ccrctl");

        using Process run = OrdinaryUser.Start(
            work,
            $"{Rounds.Named("filtered")} only 157 {option} '{ccrctl}' artemis run --dir . --group p -- "
            + $"{Rounds.Named(program)} 2> output", isPiped: true);

        Assert.Equal("", await run.StandardOutput.ReadToEndAsync().WaitAsync(Doored.Patience));
        await run.WaitForExitAsync();
        Assert.True(run.ExitCode == 69 && work.Said().Contains(cause, StringComparison.Ordinal), work.Said());
    }

    private static async Task SurvivesKillsAsync(string compiler, string mode, bool byScript)
    {
        string server = await GoPrograms.OrdersAsync(compiler, mode);
        string[] command = byScript ? ["sh", "-c", "\"$0\"; echo ended", server] : [server];
        await using Doored doored = new();
        doored.Run(["--door", $"127.0.0.1:{doored.Port}=p:8080", "--", .. command]);
        using Customers customers = new([], "127.0.0.1", doored.Port, 4);
        await ServesAsync();
        int brokenAtStart = customers.Unknown.Length;

        for (int kill = 0; kill < Rounds.Kills; kill++)
        {
            await doored.KillAsync();
            await doored.RestartAsync();
            await ServesAsync();
        }

        Assert.Empty(await customers.SettleAsync(CancellationToken.None).WaitAsync(Doored.Patience));
        Assert.Equal(brokenAtStart, customers.Unknown.Length);

        Task ServesAsync()
        {
            int goal = customers.Answered + 30;
            return doored.UntilAsync(() => customers.Answered >= goal, "the server responds");
        }
    }
}
