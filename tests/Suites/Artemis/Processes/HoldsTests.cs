using System.Collections.Concurrent;
using Ccr.Artemis.Processes.Support;
using Ccr.Client;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>
/// What one process holds comes back as it was, or the checkpoint is refused and the program goes on unharmed: a
/// program of tests/Programs/Artemis.Programs for each line of the tables in docs/artemis/supported-programs.md.
/// </summary>
[Trait("Category", "Long")]
public sealed class HoldsTests
{
    private const int SideBySide = 4;

    private static readonly string[] Kept =
    [
        "files linked", "files remark", "files letters", "files hole", "files many", "sockets elsewhere",
        "sockets renamed", "sockets mailbox", "sockets pair", "sockets udp", "sockets options", "events count",
        "events watched", "events owner", "events point", "memory memfd", "memory guarded", "memory wiped",
        "memory growing", "memory given-back", "memory guards", "process settings", "process plugin",
        "process cut", "process fibre", "sockets itself", "sockets on-its-way",
    ];

    /// <summary>The jacket has to carry some of these from one restart into the next checkpoint.</summary>
    private static readonly string[] KeptTwice =
    [
        "addresses freebind", "addresses freebind-cleared", "addresses reuseport", "addresses shut", "addresses closed",
        "addresses reset", "addresses portless", "addresses datagram", "addresses mutual", "addresses own-peer",
        "addresses peer-gone", "addresses waiting", "attributes mapped-lock", "attributes released-lock",
        "attributes lock-owner", "attributes memfd", "attributes time", "attributes pipe", "attributes deleted-watch",
        "attributes hints", "service no-forks", "service full", "service few", "service pidfd", "service async-io",
        "ordinary expired", "ordinary removed", "ordinary key", "files folder",
    ];

    private static readonly Dictionary<string, string> Refused = new()
    {
        ["files namespace"] = "net:[",
        ["sockets nameless"] = "has lost that name",
        ["sockets unaccepted"] = "has connected to its own socket",
        ["sockets filter"] = "has a filter",
        ["addresses first-waiting"] = "has connected to its own socket",
        ["attributes private-lock"] = "only through a mapping",
        ["attributes range-lock"] = "only through a mapping",
        ["process sandbox"] = "has installed a sandbox",
        ["process deaf"] = "blocks all signals",
        ["process headless"] = "first thread has exited",
    };

    [Fact]
    public Task Each_comes_back_as_it_was() => AllAsync(Kept, what => SurvivesAsync(what));

    [Fact]
    public Task State_survives_a_second_restart() => AllAsync(KeptTwice, what => SurvivesAsync(what, times: 2));

    [Theory]
    [InlineData("service cpu-clock")]
    [InlineData("service wall-clock")]
    public async Task Threads_that_poll_a_clock_do_not_starve_checkpoints(string what)
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(work, what);
        await program.TakeAsync();
        await program.KillAsync();
        await program.RestartAsync();

        await EndsWellAsync(program, work);
        Assert.InRange(program.Report.Checkpoints[^1].Number, 1, 20); // each attempt uses a number
    }

    /// <summary>
    /// On older kernels too, such as Debian 12's own: they mark changed pages in another way, and an eventfd does
    /// not tell that it is a semaphore.
    /// </summary>
    [Theory]
    [InlineData("memory given-back", "older")]
    [InlineData("memory given-back", "oldest")]
    [InlineData("events count", "older")]
    public Task On_an_older_kernel_too(string what, string kernel) => SurvivesAsync(what, kernel);

    [Fact]
    public Task What_a_restart_could_not_bring_back_is_refused_and_not_harmed() => AllAsync(
        Refused.Keys, async what =>
        {
            using Work work = new();
            await using Jacketed program = await StartAsync(work, what);
            for (int asked = 0; asked < 2; asked++)
            {
                CcrOutcome outcome = await program.CheckpointAsync();
                Assert.Contains(Refused[what], outcome.ToString(), StringComparison.Ordinal);
            }

            await EndsWellAsync(program, work);
        });

    /// <summary>
    /// Programs name files by their process id: no two that run have the same, and it stays after a restart.
    /// </summary>
    [Fact]
    public async Task Each_program_has_a_process_id_of_its_own()
    {
        using Work first = new();
        using Work second = new();
        await using Jacketed one = await StartAsync(first, "events owner");
        await using Jacketed other = await StartAsync(second, "events owner");
        string id = IdOf(one);
        Assert.NotEqual(id, IdOf(other));

        await one.TakeAsync();
        await one.KillAsync();
        await one.RestartAsync();
        Assert.Equal(id, IdOf(one));
    }

    /// <summary>As the program itself sees it.</summary>
    private static string IdOf(Jacketed program) =>
        ProcessStatus.Read($"/proc/{program.Pid}")!["NSpid"].Split('\t')[^1];

    private static async Task SurvivesAsync(string what, string? kernel = null, int times = 1)
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(work, what, kernel);
        for (int i = 0; i < times; i++)
        {
            await program.TakeAsync();
            await program.KillAsync();
            await program.RestartAsync();
        }

        await EndsWellAsync(program, work);
    }

    /// <summary>Waits until it has what it is to hold; one that lets go of something is saved before as well.</summary>
    private static async Task<Jacketed> StartAsync(Work work, string what, string? kernel = null)
    {
        string programs = Path.Combine(AppContext.BaseDirectory, "programs");
        Jacketed program = await Jacketed.StartAsync(
            work.Folder, $"-- '{programs}'/holds_{what} > output 2>&1", kernel);
        await Until.TrueAsync(() => work.Said().Length > 0, $"'{what}' says something");
        if (work.Said() == "filled\n")
        {
            await program.TakeAsync();
            work.Write("saved", "");
        }

        await Until.TrueAsync(
            () => work.Said().EndsWith("has it\n", StringComparison.Ordinal) || !program.IsAlive, $"'{what}' has it");
        return program;
    }

    private static async Task EndsWellAsync(Jacketed program, Work work)
    {
        work.Write("go", "");
        int code = await program.EndAsync();
        Assert.True(
            code == 0 && work.Said().EndsWith("as before\n", StringComparison.Ordinal),
            $"ended with {code}: {work.Said()}");
    }

    private static async Task AllAsync(IEnumerable<string> kinds, Func<string, Task> trial)
    {
        ConcurrentQueue<string> wrong = new();
        await Parallel.ForEachAsync(
            kinds, new ParallelOptions { MaxDegreeOfParallelism = SideBySide }, async (what, _) =>
            {
                try
                {
                    await trial(what);
                }
                catch (Exception e) when (e is not OutOfMemoryException)
                {
                    wrong.Enqueue($"{what}: {e.Message}");
                }
            });
        Assert.True(wrong.IsEmpty, string.Join('\n', wrong));
    }
}
