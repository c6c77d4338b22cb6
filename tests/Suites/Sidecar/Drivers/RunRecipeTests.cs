using System.Net.Sockets;
using Ccr.Databases.Testing;
using Ccr.Sidecar.Tests.Support;

namespace Ccr.Sidecar.Tests;

/// <summary>
/// The packages' run reports the true outcome. Its work hands its token to the test, and ends as the test says.
/// </summary>
[Trait("Category", "Integration")]
[Needs($"node npm python3 {ClientFolder.Wheel}")]
public sealed class RunRecipeTests(Servers servers) : ClientTest(servers)
{
    public static TheoryData<string> Languages => ["node", "python3", "asyncio"];

    private string Insert => $"INSERT INTO ledger VALUES ('{Id}')";

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        await Folder.InstallWheelAsync();
        await NodePackage.InstallAsync(Folder);
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Without_a_sidecar_it_fails(string language)
    {
        using TestProcess program = Start(language, Folder.PathOf("missing.sock"));
        Assert.Equal("failed - -", await program.ReadLineAsync());
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task A_wrong_option_fails_before_the_work(string language)
    {
        using TestProcess program = Start(language, Shop.Socket, """{"isolation":"snapshot"}""");
        Assert.Equal("failed - -", await program.ReadLineAsync());
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task An_exception_rolls_back_and_is_the_cause(string language)
    {
        using TestProcess program = Start(language, Shop.Socket);
        await WorkAsync(await program.ReadLineAsync(), Insert);

        Assert.Equal("failed - thrown", await EndWorkAsync(program, "throw"));
        Assert.Empty(await IdsAsync("orders", Id));
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task An_error_of_the_commit_fails_with_its_code(string language)
    {
        await AtCommitAsync(Id, "RAISE SQLSTATE '23505'");
        using TestProcess program = Start(language, Shop.Socket);
        await WorkAsync(await program.ReadLineAsync(), Insert);

        Assert.Equal("failed 23505 -", await EndWorkAsync(program, "return"));
        Assert.Empty(await IdsAsync("orders", Id));
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task After_a_conflict_the_work_runs_again(string language)
    {
        using TestProcess program = Start(language, Shop.Socket);
        await WorkAsync(await program.ReadLineAsync(), "DO $$ BEGIN RAISE SQLSTATE '40001'; END $$", exitCode: 1);
        await WorkAsync(await EndWorkAsync(program, "throw"), Insert);

        Assert.Equal("committed result", await EndWorkAsync(program, "return"));
        Assert.Equal([Id], await IdsAsync("orders", Id));
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Work_that_returns_after_its_timeout_fails(string language)
    {
        await Servers.WarmUpAsync(Shop);
        using TestProcess program = Start(language, Shop.Socket, """{"timeoutMs":1000,"retries":0}""");
        string? token = await program.ReadLineAsync();
        await Until.TrueAsync(async () => (await WorkAsync(token, @"\q", null)).ExitCode != 0, "the token ends");

        Assert.Equal("failed - -", await EndWorkAsync(program, "return"));
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task A_sidecar_that_dies_before_the_commit_means_failed(string language)
    {
        await using SidecarProcess dying = await SidecarProcess.StartAsync($"dying-{Id}", Servers.Setting("orders"));
        using TestProcess program = Start(language, dying.Socket);
        await WorkAsync(await program.ReadLineAsync(), Insert, sidecar: dying);
        await dying.KillAsync();

        Assert.Equal("failed - -", await EndWorkAsync(program, "return"));
        Assert.Empty(await IdsAsync("orders", Id));
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task A_sidecar_that_dies_during_the_commit_means_unknown(string language)
    {
        await AtCommitAsync(Id, "PERFORM pg_sleep(60)");
        await using SidecarProcess dying = await SidecarProcess.StartAsync($"dying-{Id}", Servers.Setting("orders"));
        using TestProcess program = Start(language, dying.Socket);
        await WorkAsync(await program.ReadLineAsync(), Insert, sidecar: dying);
        Task<string?> outcome = EndWorkAsync(program, "return");
        const string Sleepers = "FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
        await Wait.UntilAsync(() => Servers.First.ScalarAsync($"SELECT count(*) {Sleepers}"), count => count == "1");
        await dying.KillAsync();
        await Servers.First.ExecuteAsync($"SELECT pg_terminate_backend(pid) {Sleepers}");

        Assert.Equal("unknown - -", await outcome);
    }

    [Theory]
    [InlineData("node", "return", 0, "unknown - -")]
    [InlineData("node", "return", 20, "unknown - -")]
    [InlineData("node", "throw", 0, "failed - thrown")]
    [InlineData("python3", "return", 0, "unknown - -")]
    [InlineData("python3", "return", 20, "unknown - -")]
    [InlineData("python3", "throw", 0, "failed - thrown")]
    public async Task A_lost_or_cut_answer_means_unknown_only_after_a_commit(
        string language, string end, int charactersOfAnswer, string outcome)
    {
        using Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(Folder.PathOf("cut.sock")));
        listener.Listen();
        Task relayed = RelayAsync(listener, charactersOfAnswer);
        using TestProcess program = Start(language, Folder.PathOf("cut.sock"));
        await WorkAsync(await program.ReadLineAsync(), Insert);

        Assert.Equal(outcome, await EndWorkAsync(program, end));
        await relayed;
        Assert.Equal(end == "return" ? [Id] : [], await IdsAsync("orders", Id));
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task A_connection_serves_further_transactions_until_the_sidecar_closes_it(string language)
    {
        using Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(Folder.PathOf("kept.sock")));
        listener.Listen();
        using TestProcess program = Start(language, Folder.PathOf("kept.sock"), runs: 3);
        foreach (int transactions in (int[])[2, 1])
        {
            using Socket accepted = await listener.AcceptAsync(Wait.Token());
            using Socket sidecar = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await sidecar.ConnectAsync(new UnixDomainSocketEndPoint(Shop.Socket));
            _ = new NetworkStream(accepted).CopyToAsync(new NetworkStream(sidecar));
            _ = new NetworkStream(sidecar).CopyToAsync(new NetworkStream(accepted));
            for (int done = 0; done < transactions; done++)
            {
                string row = $"{Id}-{transactions}{done}";
                await WorkAsync(await program.ReadLineAsync(), $"INSERT INTO ledger VALUES ('{row}')");
                Assert.Equal("committed result", await EndWorkAsync(program, "return"));
                if (done == transactions - 1)
                {
                    accepted.Shutdown(SocketShutdown.Both);
                }

                await program.Input.WriteLineAsync();
            }
        }

        Assert.Equal(0, await program.ExitCodeAsync());
        Assert.Equal([$"{Id}-10", $"{Id}-20", $"{Id}-21"], await IdsAsync("orders", Id));
    }

    /// <summary>Returns the program's next line, which is a new token or the outcome.</summary>
    private static async Task<string?> EndWorkAsync(TestProcess program, string how)
    {
        await program.Input.WriteLineAsync(how);
        return await program.ReadLineAsync();
    }

    private TestProcess Start(string language, string socket, string options = "{}", int runs = 1)
    {
        TestCommand command = language switch
        {
            "node" => Folder.Command("node", "outcome.mjs", options, $"{runs}"),
            "python3" => Folder.Command(ClientFolder.Python, "outcome.py", options, $"{runs}"),
            _ => Folder.Command(ClientFolder.Python, "outcome.py", options, $"{runs}", "async"),
        };
        command.Environment["CCR_SOCKET"] = socket;
        return (command with { Pipes = Pipes.All }).Start();
    }

    private Task<ProcessResult> WorkAsync(string? token, string sql, int? exitCode = 0, SidecarProcess? sidecar = null)
    {
        string address = $"postgresql://{token}@127.0.0.1:{(sidecar ?? Shop).PostgreSqlPort}/orders";
        return Folder.Command(PostgreSqlPrograms.Find("psql"), "-X", "-c", sql, address).RunAsync(exitCode);
    }

    /// <summary>Passes one conversation to the sidecar, and closes the socket within the last line.</summary>
    private async Task RelayAsync(Socket listener, int charactersOfAnswer)
    {
        using Socket program = await listener.AcceptAsync(Wait.Token());
        using StreamReader requests = new(new NetworkStream(program));
        using ProgramTransaction sidecar = await ProgramTransaction.BeginAsync(Shop, (await requests.ReadLineAsync())!);
        await program.SendAsync(sidecar.Reply.ToLine());
        ControlReply answer = await sidecar.SendAsync((await requests.ReadLineAsync())!);
        await program.SendAsync(answer.ToLine().AsMemory(0, charactersOfAnswer));
    }
}
