using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>A group on two nodes, whose programs talk to each other: they go back together, or not at all.</summary>
[Trait("Category", "Long")]
public sealed class PartsTests : IAsyncLifetime
{
    private const int Seed = 11;

    private readonly Work _work = new();
    private readonly Relay _link = new();
    private readonly Machine _tokyo;
    private readonly Machine _osaka;

    public PartsTests() => (_tokyo, _osaka) = (new("tokyo", _work.Folder), new("osaka", _work.Folder));

    private string Said => $"{_work.Said()}\n{TextOf("far")}\n{_tokyo.Said}\n{_osaka.Said}";

    [Fact]
    public async Task No_token_of_a_ring_is_lost_or_doubled_whatever_is_killed()
    {
        Func<Task>[] blows = [KillHomeAsync, KillPartAsync, CutLinkAsync, RebootPartAsync, RebootHomeAsync];
        Random random = TestSeed.Random(Seed);
        await StartAsync("far_ring.py", ["--every", "100ms"], []);
        await HoldsAsync(() => _osaka.Newest > 0, "a cut of both");
        for (int blow = 0; blow < Math.Max(blows.Length, Rounds.Kills); blow++)
        {
            await Rounds.GoOnAsync(_work);
            await Task.Delay(random.Next(200));
            await blows[blow % blows.Length]();
            long last = _osaka.Newest;
            await HoldsAsync(() => _osaka.Newest > last + 1, $"new cuts after blow {blow}");
        }

        await Rounds.EndWellAsync(_work, _tokyo.EndAsync);
        Assert.Equal((0, ""), (await _osaka.EndAsync(), TextOf("far")));
    }

    [Fact]
    public async Task Connections_come_back_in_each_state_and_what_cannot_be_is_refused()
    {
        await StartAsync("far_states.py", [], ["--as", "198.18.0.7"]);
        await HoldsAsync(() => _work.Said() == "ready\n" && TextOf("far") == "holds\n", "both are ready");
        (int code, string said) = await _tokyo.AskAsync("checkpoint", "p");
        Assert.Matches(@"On osaka: Process \d+ \(python3\): The program has uts:\[\d+\] open", said);
        Assert.Equal((1, 0, 0), (code, _tokyo.Newest, _osaka.Newest));

        _work.Write("let-go", "");
        await HoldsAsync(() => TextOf("far") == "holds\nready\n", "the part has let go");
        for (int generation = 0; generation < 2; generation++)
        {
            (code, said) = await _tokyo.AskAsync("checkpoint", "p");
            Assert.True(code == 0, said + Said);
            await KillHomeAsync();
        }

        _work.Write("go", "");
        Assert.True((await _tokyo.EndAsync(), await _osaka.EndAsync()) == (0, 0), Said);
        Assert.Equal(("ready\nwell\n", "holds\nready\nwell\n"), (_work.Said(), TextOf("far")));
    }

    [Fact]
    public async Task A_part_that_has_ended_has_left_and_is_not_waited_for()
    {
        _work.Write("home.py", """
            import os, socket, time
            caller = socket.create_server(("", 7000)).accept()[0]
            print(len(caller.makefile("rb").read()), flush=True)
            while not os.path.exists("go"):
                time.sleep(0.02)
            caller.close()
            print("closed", flush=True)
            time.sleep(600)
            """);
        _work.Write("part.py", """
            import socket
            while (home := socket.socket()).connect_ex(("198.18.0.1", 7000)):
                home.close()
            home.sendall(bytes(5_000_000))
            raise SystemExit(3)
            """);
        _tokyo.Begin("run", "--group", "p", "--listen", "127.0.0.1:0", "--", "sh", "-c", "python3 home.py > output");
        await HoldsAsync(() => _tokyo.Group.Member is not null, "the group runs");

        Assert.Equal(3, (await _osaka.AskAsync("join", "p", "--at", "tokyo", "--", "python3", "part.py")).Code);

        _work.Write("go", "");
        await HoldsAsync(() => _work.Said() == "5000000\nclosed\n", "all has arrived");
        (int code, string said) = await _tokyo.AskAsync("checkpoint", "p");
        Assert.True(code == 0, said);
        await KillHomeAsync();
    }

    [Fact]
    public async Task Terminate_signals_the_processes_of_every_part_and_waits_for_them()
    {
        _work.Write("part", "trap 'sleep 1; echo saved > far; exit' TERM; sleep 600 & echo up > far; wait");
        _tokyo.Begin("run", "--group", "p", "--listen", "127.0.0.1:0", "--", "sleep", "600");
        await HoldsAsync(() => _tokyo.Group.Member is not null, "the group runs");
        _osaka.Begin("join", "p", "--at", "tokyo", "--", "sh", "-c", "sh part; true");
        await HoldsAsync(() => TextOf("far") == "up\n", "the part runs");

        (int code, string said) = await _tokyo.AskAsync("stop", "p", "--terminate");

        Assert.True((code, TextOf("far")) == (0, "saved\n"), said + Said);
        Assert.Equal(143, await _osaka.EndAsync());
    }

    public async ValueTask InitializeAsync()
    {
        await _tokyo.StartAsync(null);
        await _osaka.StartAsync(_tokyo);
    }

    public async ValueTask DisposeAsync()
    {
        await _osaka.DisposeAsync();
        await _tokyo.DisposeAsync();
        _link.Dispose();
        _work.Dispose();
    }

    private async Task StartAsync(string program, string[] home, string[] part)
    {
        string command = $"exec python3 {Rounds.Named(program)}";
        _tokyo.Begin("run", [
            "--group", "p", "--listen", $"{_link.Target}", "--host", Relay.Host, .. home, "--", "sh", "-c",
            $"{command} home > output 2>&1"]);
        await HoldsAsync(() => _tokyo.Group.Member is not null, "the group runs");
        _osaka.Begin("join", ["p", "--at", "tokyo", .. part, "--", "sh", "-c", $"{command} part > far 2>&1"]);
        await HoldsAsync(() => _osaka.Group.Member is not null, "the part runs");
    }

    private Task KillHomeAsync()
    {
        _tokyo.KillProgram();
        return RestartAsync();
    }

    private Task KillPartAsync()
    {
        _osaka.KillProgram();
        return RestartAsync();
    }

    private Task CutLinkAsync()
    {
        _link.Disconnect(reset: true);
        return Task.CompletedTask;
    }

    private async Task RebootPartAsync()
    {
        await _osaka.RebootAsync(_tokyo);
        _osaka.Begin("restart", "p");
        await RestartAsync();
    }

    /// <summary>The part runs on meanwhile, and is ended only by the restart.</summary>
    private async Task RebootHomeAsync()
    {
        await _tokyo.RebootAsync(_osaka);
        await RestartAsync();
    }

    private async Task RestartAsync()
    {
        int code = await _tokyo.EndAsync();
        Assert.True(code == 137, $"ended with {code}: {Said}");
        _tokyo.Begin("restart", "p");
        await HoldsAsync(
            () => _tokyo.Group.First is { } pid
                && ProcessStatus.OfLiving(pid)?.Blocks(JacketProtocol.JacketSignal) == false
                && ProcessStatus.OfLiving(pid)?.Catches(JacketProtocol.JacketSignal) == true,
            "the group runs again");
    }

    private async Task HoldsAsync(Func<bool> condition, string what)
    {
        Exception? late = await Record.ExceptionAsync(
            () => Until.TrueAsync(() => condition() || !_tokyo.Serves, what, limitMs: 60_000));
        Assert.True(late is null && _tokyo.Serves, $"{what}: {Said}");
    }

    private string TextOf(string name) =>
        File.Exists(Path.Combine(_work.Folder, name)) ? File.ReadAllText(Path.Combine(_work.Folder, name)) : "";
}
