using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>What the outside sees of a program behind a door that is killed: a pause.</summary>
[Trait("Category", "Integration")]
public sealed class DoorTests
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task Connections_in_and_out_stay_with_each_octet_once_while_the_program_is_killed()
    {
        await using Doored doored = new();
        using TcpListener outside = new(IPAddress.Loopback, 0);
        outside.Start();
        await doored.StartAsync("--door", $"p:81=localhost:{((IPEndPoint)outside.LocalEndpoint).Port}");
        using CancellationTokenSource enough = new();
        int[] turns = new int[3];
        Task[] talks =
        [
            EchoAsync(doored, () => turns[0]++, enough.Token), ThrowDiceAsync(doored, () => turns[1]++, enough.Token),
            RelayAsync(doored, outside, () => turns[2]++, enough.Token), UploadAsync(doored, enough.Token),
        ];

        Random random = TestSeed.Random(1);
        for (int kill = 0; kill <= Rounds.Kills; kill++)
        {
            int[] before = [.. turns];
            await doored.UntilAsync(
                () => turns.Zip(before).All(one => one.First > one.Second + 2) || talks.Any(talk => talk.IsCompleted),
                "every connection goes on");
            await Task.WhenAll(talks.Where(talk => talk.IsCompleted));
            await Task.Delay(random.Next(1, 60));
            await doored.KillAsync();
            await doored.RestartAsync();
        }

        await enough.CancelAsync();
        await Task.WhenAll(talks).WaitAsync(Doored.Patience);
        Assert.False(outside.Pending(), "the outside was called a second time");
    }

    /// <summary>Transactions from outside come between the direct commits.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_single_process_keeps_its_connections_without_a_cut()
    {
        await using Doored doored = new();
        using TcpListener outside = new(IPAddress.Loopback, 0);
        outside.Start();
        await doored.StartAsync("--door", $"p:81=localhost:{((IPEndPoint)outside.LocalEndpoint).Port}");
        using CancellationTokenSource enough = new();
        int turns = 0;
        Task talks = Task.WhenAll(
            ThrowDiceAsync(doored, () => turns++, enough.Token), UploadAsync(doored, enough.Token),
            RelayAsync(doored, outside, static () => { }, enough.Token));
        for (int kill = 0; kill < 2; kill++)
        {
            await AwaitDirectCommitsAsync();
            Assert.True(await doored.CcrctlAsync("checkpoint", "p") == 0, doored.Said);
            await AwaitDirectCommitsAsync();
            await doored.KillAsync();
            await doored.RestartAsync();
        }

        await enough.CancelAsync();
        await talks.WaitAsync(Doored.Patience);
        Assert.True(File.Exists(doored.Group.Plan), "every restart was from a cut");

        Task AwaitDirectCommitsAsync()
        {
            int goal = turns + 50;
            return doored.UntilAsync(
                () => turns > goal && GroupReport.Read(doored.Group).Checkpoints is [.., var before, var last]
                    && before.Action == last.Action,
                "checkpoints commit directly");
        }
    }

    /// <summary>TCP_KEEPIDLE is always saved. IP_TTL has no effect at a door, and is saved once it was set.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(6, 4)]
    [InlineData(0, 2)]
    public async Task A_connection_keeps_its_socket_options_after_a_restart(int level, int name)
    {
        await using Doored doored = new();
        await doored.StartAsync();
        await using NetworkStream stream = await doored.CallAsync($"option {level} {name} 17");
        using StreamReader answers = new(stream);
        for (int line = 0; line < 30; line++)
        {
            await stream.WriteAsync("\n"u8.ToArray());
            Assert.Equal("17", await answers.ReadLineAsync().WaitAsync(Doored.Patience));
            if (line == 20)
            {
                await doored.KillAsync();
                await doored.RestartAsync();
            }
        }
    }

    [Fact]
    public async Task A_door_tells_who_calls_lets_nothing_past_is_replaced_and_lets_the_last_answer_go()
    {
        await using Doored doored = new();
        bool hasSix = NetworkInterface.GetAllNetworkInterfaces().Any(
            one => one.GetIPProperties().UnicastAddresses.Any(its => its.Address.Equals(IPAddress.IPv6Loopback)));
        await doored.StartAsync(hasSix ? ["--door", $"[::1]:{doored.Port}=80"] : []);
        Assert.Equal("127.0.0.9", await doored.AskAsync("who", from: "127.0.0.9"));
        Assert.Equal(hasSix ? "192.0.0.8" : "127.0.0.1", await doored.AskAsync("who", hasSix ? "::1" : "127.0.0.1"));
        Assert.Equal("Connection refused", await doored.AskAsync($"call {doored.Port}"));

        await doored.UntilAsync(() => GroupReport.Read(doored.Group).DoorFigures is { Answers: 3 }, "it has figures");
        Assert.Equal(0, await doored.CcrctlAsync("list"));
        Assert.Matches($@"p: door 127.0.0.1:{doored.Port}=p:80.* a response waits \d+\.\d\d ms", doored.Said);

        using StreamReader cut = new(await doored.CallAsync("echo\nhello"));
        Assert.Equal("hello", await cut.ReadLineAsync().WaitAsync(Doored.Patience));
        int door = doored.Group.Door!.Value;
        _ = Signals.Send(door, Signals.Kill);
        await Assert.ThrowsAsync<IOException>(cut.ReadToEndAsync); // not an end, which would pass for a whole answer
        await doored.UntilAsync(() => doored.Group.Door is { } next && next != door, "there is another door");
        await Until.TrueAsync(() => IsListenedAtAsync(doored.Port), "it listens");

        long before = doored.Newest;
        Assert.Equal("bye", await doored.AskAsync("end"));
        Assert.Equal(3, await doored.Serving.WaitAsync(Doored.Patience));
        await Until.TrueAsync(() => doored.Group.Door is null, "the door has ended");
        Assert.True(doored.Group.HasEnded || doored.Newest > before, "neither a note nor a checkpoint covers it");
        doored.Group.NoteEnded(true); // a checkpoint may have come between the answer and the end
        Assert.NotEqual(0, await doored.CcrctlAsync("restart", "p"));
        Assert.Contains("A restart would undo them", doored.Said, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Without_a_door_the_ledger_finds_answers_that_are_undone()
    {
        await using Doored doored = new();
        doored.Run("--", "/usr/bin/python3", Customers.InShop("app.py"), $"{doored.Port}");
        using Customers customers = new([], "127.0.0.1", doored.Port, 2);
        await doored.UntilAsync(() => customers.Answered > 0, "the shop answers");
        Assert.Equal(0, await doored.CcrctlAsync("checkpoint", "p"));
        int answered = customers.Answered;
        await doored.UntilAsync(() => customers.Answered > answered + 5, "more is ordered");

        await doored.KillAsync();
        await doored.RestartAsync();

        List<string> findings = await customers.SettleAsync(CancellationToken.None).WaitAsync(Doored.Patience);
        Assert.Contains(findings, finding => finding.Contains("undone", StringComparison.Ordinal));
    }

    private static async Task<bool> IsListenedAtAsync(int port)
    {
        using TcpClient client = new();
        Task connecting = client.ConnectAsync(IPAddress.Loopback, port);
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return connecting.IsCompletedSuccessfully;
    }

    /// <summary>More than the kernel's buffers hold is on its way in both directions.</summary>
    private static async Task EchoAsync(Doored doored, Action turned, CancellationToken enough)
    {
        await using NetworkStream stream = await doored.CallAsync("echo");
        Random random = TestSeed.Random(2);
        while (!enough.IsCancellationRequested)
        {
            byte[] sent = RandomNumberGenerator.GetBytes(random.Next(1, 1 << random.Next(1, 24)));
            byte[] back = new byte[sent.Length];
            await Task.WhenAll(
                stream.WriteAsync(sent, CancellationToken.None).AsTask(),
                stream.ReadExactlyAsync(back, CancellationToken.None).AsTask());
            Assert.True(sent.AsSpan().SequenceEqual(back), "other octets have come back");
            turned();
        }

        stream.Socket.Shutdown(SocketShutdown.Send);
        Assert.Equal(0, await stream.ReadAsync(new byte[1], CancellationToken.None));
    }

    /// <summary>An answer that was undone would be missing in the sum of the next.</summary>
    private static async Task ThrowDiceAsync(Doored doored, Action turned, CancellationToken enough)
    {
        await using NetworkStream stream = await doored.CallAsync("dice");
        using StreamReader answers = new(stream);
        for (long total = 0; !enough.IsCancellationRequested; turned())
        {
            await stream.WriteAsync("\n"u8.ToArray(), CancellationToken.None);
            long[] told = [.. (await answers.ReadLineAsync(CancellationToken.None))!.Split(' ')
                .Select(word => long.Parse(word, CultureInfo.InvariantCulture))];
            Assert.Equal(total += told[0], told[1]);
        }
    }

    private static async Task RelayAsync(Doored doored, TcpListener outside, Action turned, CancellationToken enough)
    {
        await using NetworkStream stream = await doored.CallAsync("relay");
        await using NetworkStream called = new(await outside.AcceptSocketAsync(CancellationToken.None), true);
        using StreamReader answers = new(stream), questions = new(called);
        for (int count = 0; !enough.IsCancellationRequested; count++, turned())
        {
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"{count}?\n"), CancellationToken.None);
            Assert.Equal($"{count}?", await questions.ReadLineAsync(CancellationToken.None));
            await called.WriteAsync(Encoding.ASCII.GetBytes($"{count}!\n"), CancellationToken.None);
            Assert.Equal($"{count}!", await answers.ReadLineAsync(CancellationToken.None));
        }
    }

    /// <summary>To a program that has shut its own side.</summary>
    private static async Task UploadAsync(Doored doored, CancellationToken enough)
    {
        await using NetworkStream stream = await doored.CallAsync("digest");
        Assert.Equal(0, await stream.ReadAsync(new byte[1], CancellationToken.None));
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        while (!enough.IsCancellationRequested)
        {
            byte[] sent = RandomNumberGenerator.GetBytes(1_000);
            hash.AppendData(sent);
            await stream.WriteAsync(sent, CancellationToken.None);
            await Task.Delay(10, CancellationToken.None);
        }

        stream.Socket.Shutdown(SocketShutdown.Send);
        string file = Path.Combine(doored.Work.Folder, "digest");
        await doored.UntilAsync(() => File.Exists(file) && new FileInfo(file).Length > 0, "the upload has ended");
        Assert.Equal(
            Convert.ToHexStringLower(hash.GetHashAndReset()) + "\n",
            await File.ReadAllTextAsync(file, CancellationToken.None));
    }
}
