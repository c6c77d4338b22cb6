using System.Collections.Concurrent;
using Ccr.Artemis.Processes.Support;
using Ccr.Client;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>
/// The programs of Artemis.Programs look in themselves for what a checkpoint might show: signals that are not
/// theirs, waits that end early, descriptors, masks, octets. Killed twice, each prints what it prints uninterrupted.
/// </summary>
[Trait("Category", "Long")]
public sealed class CProgramTests(ITestOutputHelper output)
{
    private const int SideBySide = 4; // most of them sleep most of the time

    private static readonly (string Name, int Steps)[] Programs =
    [
        ("waits", 2), ("timers", 80), ("channels", 40), ("memory", 200), ("threads", 300), ("intervals", 100),
        ("descriptors", 300), ("masks", 100), ("altstack", 300), ("close_all", 200), ("births", 60),
        ("wide", 500), ("signals", 60), ("files", 600),
    ];

    [Fact]
    public async Task Each_ends_as_if_nothing_had_happened()
    {
        ConcurrentQueue<string> wrong = new();
        await Parallel.ForEachAsync(
            Programs, new ParallelOptions { MaxDegreeOfParallelism = SideBySide }, async (program, _) =>
            {
                try
                {
                    await KillTwiceAsync(program.Name, program.Steps, output);
                }
                catch (Exception e) when (e is not OutOfMemoryException)
                {
                    wrong.Enqueue($"{program.Name}: {e.Message}");
                }
            });
        Assert.True(wrong.IsEmpty, string.Join('\n', wrong));
    }

    /// <summary>
    /// The control: a jacket that says of all pages that they exist brings back what the program had dropped, and the
    /// program sees it. With the product's own jacket it sees nothing, see above. At one moment in ten there is nothing
    /// that could come back: then an earlier checkpoint shows it.
    /// </summary>
    [Fact]
    public Task Where_no_page_ever_goes_dropped_ones_come_back() => Trial.RunAsync(
        (_, times) => CommandOf("memory", steps: 400 * times),
        async (program, work) =>
        {
            for (int checkpoint = 0; checkpoint < 4; checkpoint++)
            {
                await Task.Delay((int)(work.TookMs * 0.05));
                await program.TakeAsync();
            }

            await program.KillAsync();
            await program.RestartAsync();
        },
        async trialled =>
        {
            (Jacketed program, Work work, _) = trialled;
            int code = await program.EndAsync();
            foreach (CheckpointReport earlier in program.Report.Checkpoints.SkipLast(1).Reverse())
            {
                if (code == 0)
                {
                    await program.RestartAsync(at: earlier.Number);
                    code = await program.EndAsync();
                }
            }

            string said = work.Said();
            Assert.True(code == 1, $"ended with {code}: {said}");
            Assert.Matches("WRONG: (area|heap page) .* holds [0-9a-f]+, not ", said);
            output.WriteLine(said.Split('\n')[^2]);
        },
        jacket: "claims");

    /// <param name="jacket">One of the jackets that are made for tests; null: the product's.</param>
    /// <param name="says">What the program says when it may be interrupted; empty: from its start.</param>
    /// <param name="look">What else must hold before the program goes on to its end.</param>
    internal static Task KillTwiceAsync(
        string name, int steps, ITestOutputHelper output, string? jacket = null, string says = "",
        Action<Jacketed>? look = null)
    {
        Random random = TestSeed.Random(name.Length);
        return Trial.RunAsync((_, times) => CommandOf(name, steps * times), async (program, work) =>
        {
            await Until.TrueAsync(() => says.Length == 0 || work.Said() == says, $"the program says: {says}");
            for (int life = 1; life <= 3; life++)
            {
                for (int checkpoint = 0; checkpoint < 3; checkpoint++)
                {
                    await work.PartAsync(random, 0.02, 0.08);
                    await program.TakeAsync();
                }

                if (life < 3)
                {
                    await work.PartAsync(random, 0.02, 0.08);
                    await program.KillAsync();
                    await program.RestartAsync();
                }
            }

            look?.Invoke(program);
            lock (output)
            {
                output.WriteLine($"{name}: {work.TookMs:F0} ms uninterrupted, then 9 checkpoints and 2 kills");
            }
        }, jacket: jacket);
    }

    internal static string CommandOf(string name, int steps) =>
        $"'{Path.Combine(AppContext.BaseDirectory, "programs", name)}' {steps} > output 2>&1";
}
