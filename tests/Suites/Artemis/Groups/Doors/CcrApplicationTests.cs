using System.Globalization;
using System.Net.Sockets;
using Ccr.Databases.Testing;
using Ccr.Protocol;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>An application with an embedded manager runs in a group, and its two databases run outside.</summary>
[Needs("postgres")]
[Trait("Category", "Long")]
public sealed class CcrApplicationTests
{
    private const string InDirectory = "--Ccr:LogFolder=state/log";
    private const string InDatabase = "--Ccr:LogDatabase=a";
    private const string Rows = "SELECT count(*) || ' ' || count(DISTINCT id) || ' ' || max(id) FROM t";

    [Theory]
    [InlineData(InDirectory)]
    [InlineData(InDatabase)]
    public async Task Without_a_door_its_log_is_never_taken_back(string log)
    {
        await using PostgreSqlCluster cluster = await StartDatabasesAsync();
        await using Doored doored = new();
        Run(doored, log, name => cluster.TcpConnectionString(name));
        await doored.UntilAsync(() => doored.Said.Contains("waits", StringComparison.Ordinal), "the script waits");
        Assert.Equal(0, await doored.CcrctlAsync("checkpoint", "p")); // before the application has started
        doored.Work.Write("go", "");
        await MoreRowsAsync(doored, cluster);

        await Until.TrueAsync(
            async () => await doored.CcrctlAsync("status", "p") != 0
                && doored.Said.Contains("earlier checkpoints are invalid", StringComparison.Ordinal),
            "the status gives the reason", 90_000);
        Assert.NotEqual(0, await doored.CcrctlAsync("checkpoint", "p"));
        Assert.Contains("would take Ccr's transaction log back", doored.Said, StringComparison.Ordinal);
        await doored.KillAsync();
        Assert.NotEqual(0, await doored.CcrctlAsync("restart", "p").WaitAsync(Doored.Patience));
        Assert.Contains("Ccr recovers from its log", doored.Said, StringComparison.Ordinal);
    }

    [Fact]
    public Task A_log_in_a_database_stays_atomic_too() => Through_a_door_it_stays_atomic_across_restarts(InDatabase);

    [Theory]
    [InlineData(InDirectory)]
    public async Task Through_a_door_it_stays_atomic_across_restarts(string log)
    {
        await using PostgreSqlCluster cluster = await StartDatabasesAsync();
        await using Doored doored = new();
        string state = Directory.CreateDirectory(Path.Combine(doored.Work.Folder, "state")).FullName;
        NamedFiles.SetRights(state, 0x1FF);
        doored.Work.Write("go", "");
        Run(
            doored, log, name => cluster.TcpConnectionString(name, "Timeout=120;Command Timeout=120"),
            "--door", $"p:{cluster.Port}=127.0.0.1:{cluster.Port}", "--files", "state");
        for (int kill = 0; kill < 2; kill++)
        {
            await MoreRowsAsync(doored, cluster);
            await doored.KillAsync();
            if (kill == 1 && log == InDirectory)
            {
                await RejectsOlderCheckpointAsync(doored);
                Directory.Delete(state, recursive: true); // as on another machine
            }

            await doored.RestartAsync();
        }

        await MoreRowsAsync(doored, cluster);
        doored.Work.Write("enough", "");

        Assert.True(await doored.Serving.WaitAsync(Doored.Patience) == 0, doored.Said);
        string rows = await cluster.ScalarAsync(Rows, "a");
        Assert.Single(rows.Split(' ').Distinct());
        Assert.Equal(rows, await cluster.ScalarAsync(Rows, "b"));
        Assert.Equal("0", await cluster.ScalarAsync("SELECT count(*) FROM pg_prepared_xacts"));
    }

    /// <summary>The script makes the call that Ccr's libraries make. Another process may be a pooler.</summary>
    [Theory]
    [InlineData("exec(code)")]
    [InlineData("exit(subprocess.call([sys.executable, '-c', code]))")]
    public async Task A_Unix_socket_does_not_lead_past_the_door(string how)
    {
        await using Doored doored = new();
        string path = Path.Combine(doored.Work.Folder, "outside");
        using Socket outside = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        outside.Bind(new UnixDomainSocketEndPoint(path));
        outside.Listen();
        NamedFiles.SetRights(path, 0x1FF);

        doored.Run("--door", $"127.0.0.1:{doored.Port}=p:80", "--", "/usr/bin/python3", "-c", $"""
            import ctypes, socket, subprocess, sys
            ctypes.CDLL(None).jacket_note_ccr()
            inside = socket.create_server("inside", family=socket.AF_UNIX)
            socket.socket(socket.AF_UNIX).connect("inside")
            code = "import socket; exit(socket.socket(socket.AF_UNIX).connect_ex('outside'))"
            {how}
            """);

        Assert.Equal(13, await doored.Serving.WaitAsync(Doored.Patience)); // EACCES
        Assert.Contains("except through a door", doored.Said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connections_within_the_group_need_no_door()
    {
        await using Doored doored = new();
        doored.Run("--", "/usr/bin/python3", "-uc", """
            import ctypes, socket, sys, time
            ctypes.CDLL(None).jacket_note_ccr()
            inside = socket.create_server(("127.0.0.1", int(sys.argv[1])))
            while True:
                with socket.create_connection(inside.getsockname()), inside.accept()[0]:
                    print("connected")
                    time.sleep(0.1)
            """, $"{doored.Port}");
        for (int kill = 0; kill < 2; kill++)
        {
            int before = doored.Said.Split("connected").Length;
            await doored.UntilAsync(() => doored.Said.Split("connected").Length > before + 1, "it connects again");
            await Until.TrueAsync(async () => await doored.CcrctlAsync("checkpoint", "p") == 0, "a checkpoint commits");
            await doored.KillAsync();
            await doored.RestartAsync();
        }

        Assert.DoesNotContain("uses Ccr", doored.Said, StringComparison.Ordinal);
    }

    private static async Task RejectsOlderCheckpointAsync(Doored doored)
    {
        long older = GroupReport.Read(doored.Group).Checkpoints
            .Last(one => one is { Status: CheckpointStatus.Committed, IsNext: false }).Number;
        Assert.NotEqual(0, await doored.CcrctlAsync("restart", "p", "--at", $"{older}"));
        Assert.Contains("have released output since", doored.Said, StringComparison.Ordinal);
    }

    private static async Task<PostgreSqlCluster> StartDatabasesAsync()
    {
        PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync();
        foreach (string name in new[] { "a", "b" })
        {
            await cluster.ExecuteAsync($"CREATE DATABASE {name}");
            await cluster.ExecuteAsync("CREATE TABLE t (id int)", name);
        }

        return cluster;
    }

    /// <summary>From the file "go" until the file "enough", it writes the rows 1, 2, 3 into both databases.</summary>
    private static void Run(Doored doored, string log, Func<string, string> connection, params string[] options)
    {
        string worker = Path.Combine(AppContext.BaseDirectory, "Ccr.TestApp.dll");
        doored.Work.Write("start", $$"""
            echo waits; until [ -e go ]; do sleep 0.05; done
            mkfifo answers
            while read -r _ && [ ! -e enough ]; do echo "$((row += 1)) a b"; done < answers |
              "$DOTNET_ROOT/dotnet" {{ShellWord.Quoted(worker)}} hosting {{log}} --Ccr:Databases:{a,b}:Kind=postgres \
              '--ConnectionStrings:a={{connection("a")}}' '--ConnectionStrings:b={{connection("b")}}' > answers
            """);
        doored.Run([.. options, "--", "bash", "start"]);
    }

    private static async Task MoreRowsAsync(Doored doored, PostgreSqlCluster cluster)
    {
        int goal = await CountAsync() + 2;
        await Until.TrueAsync(
            async () => doored.Serving.IsCompleted || await CountAsync() >= goal, "more rows commit", 180_000);
        Assert.False(doored.Serving.IsCompleted, doored.Said);

        async Task<int> CountAsync() => int.Parse( // each call starts a backend, so it must not poll fast
            await cluster.ScalarAsync("SELECT count(*), pg_sleep(0.1) FROM t", "a"), CultureInfo.InvariantCulture);
    }
}
