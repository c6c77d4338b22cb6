using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>A restart refuses to lose input, and is not stopped by input that it cannot lose.</summary>
[Trait("Category", "Long")]
public sealed class LostInputTests
{
    private const string Pipe = "ours, theirs = os.pipe()";
    private const string Pair = "ours, theirs = (one.detach() for one in socket.socketpair())";

    /// <summary>It gives the launcher one end. A child keeps the other, and writes the file "send" to it.</summary>
    private const string Producer = """
        def send(data):
            if data != b"spliced": return os.write(theirs, data)
            out, into = os.pipe(); os.write(into, data); os.splice(out, theirs, len(data))
        if not os.fork():
            os.close(ours); parent = os.getppid()
            while os.getppid() == parent:
                if os.path.exists("send"):
                    text = open("send").read(); send(text.rstrip(".").encode())
                    if text.endswith("."): os.close(theirs)
                    os.remove("send")
                time.sleep(0.01)
            os._exit(0)
        """;

    [Theory]
    [InlineData(Pipe, 0, false, "standard input")]
    [InlineData(Pipe, 63, true, "descriptor 63")]
    [InlineData(Pair, 0, true, "standard input")]
    public async Task Input_that_was_read_after_the_checkpoint_stops_a_restart(
        string ends, int number, bool hasParent, string named)
    {
        await using Scripted script = await StartAsync(ends, number, hasParent);

        Task<string> read = script.AskAsync($"open('reads', 'w').close() or os.read({number}, 9)");
        await Until.TrueAsync(() => File.Exists(script.PathOf("reads")), "the program reads");
        await SendAsync(script, "data");

        Assert.Equal("b'data'", await read);
        await AssertRefusedAsync(script, named);
    }

    [Fact]
    public async Task Input_that_came_by_splice_and_was_read_at_once_stops_a_restart()
    {
        await using Scripted script = await StartAsync(Pipe, 0, hasParent: false);

        Task<string> read = script.AskAsync("open('reads', 'w').close() or os.read(0, 9)");
        await Until.TrueAsync(() => File.Exists(script.PathOf("reads")), "the program reads");
        await SendAsync(script, "spliced");

        Assert.Equal("b'spliced'", await read);
        await AssertRefusedAsync(script, "standard input");
    }

    [Fact]
    public async Task A_FIFO_that_the_group_holds_for_writing_stops_a_restart_only_after_an_outside_write()
    {
        await using Scripted script = new();
        await script.StartAsync("os.mkfifo('commands'); fifo = os.open('commands', os.O_RDWR)");
        await script.AskAsync("os.write(fifo, b'own'), os.read(fifo, 9)");
        for (int round = 0; round < 2; round++)
        {
            await script.Program.KillAsync();
            await script.Program.RestartAsync();
        }

        await script.AskAsync("time.sleep(2)"); // the program's clock passes that of its write
        await script.Program.TakeAsync();
        await using (FileStream fifo = new(script.PathOf("commands"), FileMode.Open, FileAccess.Write, FileShare.Write))
        {
            await fifo.WriteAsync("data"u8.ToArray());
        }

        Assert.Equal("b'data'", await script.AskAsync("os.read(fifo, 9)"));
        await AssertRefusedAsync(script, script.PathOf("commands"));
    }

    [Fact]
    public async Task Input_that_was_there_before_the_start_stops_a_restart()
    {
        await using Scripted script = await StartAsync($"{Pipe}; os.write(theirs, b'data')", 0, hasParent: false);
        Assert.Equal("b'data'", await script.AskAsync("os.read(0, 9)"));
        await script.Program.TakeAsync();

        await AssertRefusedAsync(script, "standard input");
    }

    [Fact]
    public async Task Unread_input_stops_a_restart_although_its_writer_has_gone()
    {
        await using Scripted script = await StartAsync(Pipe, 0, hasParent: false);
        await SendAsync(script, "data.");
        await script.Program.TakeAsync();

        await AssertRefusedAsync(script, "standard input");
    }

    /// <summary>A full stop closes the writer's end.</summary>
    [Theory]
    [InlineData(Pipe, "", "")]
    [InlineData(Pipe, "", ".")]
    [InlineData(Pair, "", ".")]
    [InlineData(Pipe, "data.", "")]
    [InlineData(Pair, "data.", "")]
    public async Task Input_that_has_ended_or_carried_nothing_stops_no_restart(string ends, string before, string after)
    {
        await using Scripted script = await StartAsync(ends, 0, hasParent: false);
        if (before != "")
        {
            await SendAsync(script, before);
            Assert.Equal("b'data'", await script.AskAsync("os.read(0, 9)"));
            await script.Program.TakeAsync();
        }

        await (after == "" ? Task.CompletedTask : SendAsync(script, after));
        await script.Program.KillAsync();
        await script.Program.RestartAsync();

        Assert.Equal("1", await script.AskAsync("1"));
        Assert.DoesNotContain(script.Program.Log, line => line.Contains("Warning", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Of_all_FIFOs_only_one_that_was_written_from_outside_stops_a_restart()
    {
        await using Scripted script = new();
        await script.StartAsync("""
            for name in "idle", "own", "fed": os.mkfifo(name); os.open(name, os.O_RDONLY | os.O_NONBLOCK)
            os.write(os.open("own", os.O_WRONLY), b"data")
            """);
        await using FileStream fed = new(script.PathOf("fed"), FileMode.Open, FileAccess.Write, FileShare.ReadWrite, 0);
        await fed.WriteAsync("data"u8.ToArray());
        await script.Program.TakeAsync();

        await AssertRefusedAsync(script, script.PathOf("fed"));
    }

    private static async Task<Scripted> StartAsync(string ends, int number, bool hasParent)
    {
        string wrapper = "import os, socket, sys, time; os.closerange(3, 1000); "
            + $"os.dup2(os.open('/dev/null', os.O_RDONLY), 0); {ends}\n{Producer}\n"
            + $"os.dup2(ours, {number}); os.execv(sys.argv[1], sys.argv[1:])";
        Scripted script = new() { Wrapper = ["python3", "wrapper.py"] };
        await File.WriteAllTextAsync(script.PathOf("wrapper.py"), wrapper);
        await script.StartAsync("own = os.pipe(), socket.socketpair()", hasParent);
        return script;
    }

    private static async Task SendAsync(Scripted script, string text)
    {
        await File.WriteAllTextAsync(script.PathOf("send.fresh"), text);
        File.Move(script.PathOf("send.fresh"), script.PathOf("send"));
        await Until.TrueAsync(() => !File.Exists(script.PathOf("send")), "it is sent");
    }

    private static async Task AssertRefusedAsync(Scripted script, string named)
    {
        Jacketed program = script.Program;
        await Until.TrueAsync(
            () => GroupStatus.Read(program.Folder, DateTimeOffset.UtcNow).Has(StatusProblem.LostInput),
            "the group is not protected", limitMs: 60_000);
        await program.KillAsync();

        string refusal = (await Assert.ThrowsAsync<CheckpointFailedException>(() => program.RestartAsync())).Message;
        program.AcceptsLoss = true;
        await program.RestartAsync();

        Assert.Matches($"{named} has carried data.*--accept-loss", refusal);
        Assert.Single(program.Log, line => line.StartsWith("Warning: A restart loses input", StringComparison.Ordinal));
        Assert.Equal("1", await script.AskAsync("1"));
    }
}
