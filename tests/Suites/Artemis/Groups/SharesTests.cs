using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.Client;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>
/// What several processes share comes back as it was, also a second time; or the checkpoint is refused in words that
/// name the process and the thing, and all go on unharmed.
/// </summary>
[Trait("Category", "Long")]
public sealed class SharesTests
{
    public static TheoryData<string> Kept =>
    [
        "tree sessions", "tree groups", "tree zombies", "tree threads", "tree raw", "tree title", "tree shell",
        "files offset", "files pipes", "files events", "files signals", "files notices", "files locks",
        "memory anonymous", "memory memfd", "memory unlinked", "memory posix", "memory semaphore", "memory mutex",
        "sockets pair", "sockets by-name", "sockets mailbox", "sockets tcp", "sockets tcp-closed", "sockets families",
        "sockets udp", "sysv memory", "sysv detached", "sysv semaphores", "sysv queue", "tree stopped",
        "terminals lines", "terminals full", "terminals modes", "terminals closed", "terminals session",
        "terminals between", "messages rights", "messages senders", "messages unaccepted", "messages queues",
        "sysv undone", "files of-process", "tree timer-threads",
    ];

    [Theory]
    [MemberData(nameof(Kept))]
    public async Task It_comes_back_as_it_was(string what)
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(work, what);
        for (int generation = 0; generation < 2; generation++)
        {
            CcrOutcome outcome = await program.CheckpointAsync();
            Assert.True(outcome.IsCommitted, outcome.ToString());
            await program.KillAsync();
            await program.RestartAsync();
        }

        await program.TakeAsync(); // nor does a cut harm it
        await EndsWellAsync(program, work);
    }

    [Theory]
    [InlineData("tree one-folder", "CLONE_FS")]
    [InlineData("tree adopted", "another session has adopted it")]
    [InlineData("terminals unopened", "pseudo-terminal at descriptor 3 .* never opened")]
    [InlineData("tree small-files", "ulimit -f")]
    [InlineData("files namespace", "net:.* open as descriptor 0")]
    [InlineData("memory two-names", "is mapped under two names")]
    [InlineData("messages notified", "POSIX message queue .* mq_notify")]
    [InlineData("messages sender-gone", "socket 3 whose sender has a name")]
    [InlineData("sockets tcp-full", "TCP socket 5 .* has more to read")]
    [InlineData("sockets tcp-closed-full", "TCP socket 5 .* has more to read")]
    [InlineData("sockets tcp-unaccepted", "TCP socket 3 .* has not accepted")]
    [InlineData("sysv foreign", "System V semaphores .* made outside the group")]
    public async Task What_could_not_come_back_is_refused(string what, string words)
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(work, what);

        CcrOutcome outcome = await program.CheckpointAsync();

        Assert.Matches($@"Process \d+ \(shares_\w+\): .*{words}", outcome.ToString());
        await EndsWellAsync(program, work);
    }

    private static async Task<Jacketed> StartAsync(Work work, string what)
    {
        Jacketed program = await Jacketed.StartAsync(work.Folder, $"-- {Rounds.Named("shares_")}{what} > output 2>&1");
        await Until.TrueAsync(() => work.Said().Length > 0, $"'{what}' says something");
        return program;
    }

    private static async Task EndsWellAsync(Jacketed program, Work work)
    {
        work.Write("go", "");
        await Until.TrueAsync(() => work.Said() != "has it\n", "it has looked");
        Assert.True(work.Said() == "has it\nas before\n", work.Said());
        Assert.Equal(0, await program.EndAsync());
    }
}
