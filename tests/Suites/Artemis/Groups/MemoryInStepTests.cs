using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>
/// Memory as a resource: samples/MemoryInStep counts in memory alone, and each of its atomic actions has two branches,
/// a row of PostgreSQL and its own checkpoint. Every one of these checkpoints is taken between PREPARE and the answer
/// that the program waits for; a restart goes back into that wait.
/// </summary>
[Needs("/usr/lib/python3/dist-packages/psycopg2/__init__.py")]
[Trait("Category", "Long")]
public sealed class MemoryInStepTests(ITestOutputHelper output)
{
    private const int KillsDefault = 4;
    private const int PlainKillsMax = 40;
    private const int Seed = 5;

    [Fact]
    public Task Killed_at_random_times_rows_are_what_the_memory_has_counted() =>
        Evidence.Evidence.OfAsync("artemis", "memory in step with a database", KillAtRandomTimesAsync);

    private async Task KillAtRandomTimesAsync(Evidence.Evidence evidence)
    {
        int kills = int.TryParse(Environment.GetEnvironmentVariable("CCR_ARTEMIS_KILLS"), out int asked)
            ? asked
            : KillsDefault;
        Random random = TestSeed.Random(Seed);
        SortedDictionary<string, int> seen = [];
        await using Sequence sequence = await Sequence.StartAsync();
        sequence.Run(total: 1_000_000);
        await sequence.GoesOnAsync(than: 2);
        for (int kill = 1; kill <= kills; kill++)
        {
            await Task.Delay(random.Next(1, 200));
            string victim = await KillAsync(sequence, random);
            string step = $"{victim}, {StepOf(sequence.Group)}";
            seen[step] = seen.GetValueOrDefault(step) + 1;
            int counted = sequence.Counted();

            await sequence.RestartAsync();
            await sequence.GoesOnAsync(than: counted + 1);
            await HoldsAsync(sequence);
        }

        sequence.KillProgram();
        await sequence.EndAsync();
        await Until.TrueAsync(
            () => sequence.PreparedAsync().GetAwaiter().GetResult() == "0", "nothing is in doubt", limitMs: 60_000);
        (int all, int different, int highest) = await sequence.RowsAsync();
        Assert.Equal((highest, highest), (all, different));
        Assert.InRange(highest, sequence.Counted(), sequence.Counted() + 1); // killed before it was printed
        evidence.Count("kills", kills).Count("rows", all);
        foreach ((string step, int times) in seen)
        {
            evidence.Count($"killed: {step}", times);
        }

        output.WriteLine(
            $"{kills} kills, {all} rows; killed: {string.Join("; ", seen.Select(s => $"{s.Value} {s.Key}"))}");
    }

    [Fact]
    public async Task The_control_without_a_common_action_goes_wrong()
    {
        Random random = TestSeed.Random(Seed);
        await using Sequence sequence = await Sequence.StartAsync();
        sequence.Run(1_000_000, "--every", "100ms", "--plain");
        (int all, int different, int highest) = (0, 0, 0);
        for (int kill = 1; all == different && different == highest; kill++)
        {
            // A kill shows nothing if no row was committed since the last checkpoint.
            Assert.True(
                kill <= PlainKillsMax,
                $"periodic checkpoints beside plain commits went right {PlainKillsMax} times: the test cannot fail");
            int before = sequence.Counted();
            await Until.TrueAsync(
                () => sequence.Group.Exists && GroupReport.Read(sequence.Group).Checkpoints.Any(c => c.IsNext),
                "a checkpoint is committed", limitMs: 60_000);
            await sequence.GoesOnAsync(before + 1);
            await Task.Delay(random.Next(50, 300));
            sequence.KillProgram();
            await sequence.RestartAsync();
            await sequence.GoesOnAsync(than: 0);
            (all, different, highest) = await sequence.RowsAsync();
        }

        output.WriteLine($"{all} rows, {different} different, the highest {highest}");
    }

    /// <summary>Rows are 1 to the highest, each once, and what the memory has counted, or one more.</summary>
    private static async Task HoldsAsync(Sequence sequence)
    {
        int before = sequence.Counted();
        (int all, int different, int highest) = await sequence.RowsAsync();
        Assert.True(
            all == highest && different == highest,
            $"{all} rows, {different} different, the highest {highest}. {sequence.Said}");
        Assert.InRange(highest, before, sequence.Counted() + 1);
    }

    private static async Task<string> KillAsync(Sequence sequence, Random random)
    {
        int drawn = random.Next(100);
        if (drawn < 70)
        {
            sequence.KillProgram();
            return "the program";
        }

        if (drawn < 85)
        {
            sequence.KillServing();
            await Task.Delay(random.Next(1, 100)); // it goes on alone, and cannot commit
            sequence.KillProgram();
            return "what serves it";
        }

        sequence.KillManager();
        await Task.Delay(random.Next(1, 100));
        sequence.KillProgram();
        await sequence.StartManagerAsync();
        return "the manager";
    }

    /// <summary>How far the newest checkpoint had come.</summary>
    private static string StepOf(GroupFolder group) =>
        GroupReport.Read(group).Checkpoints[^1].Status switch
        {
            CheckpointStatus.Taken => "stored and not promised",
            CheckpointStatus.Ready => "promised and in doubt",
            CheckpointStatus.Committed => "committed, or before the next was stored",
            _ => "rolled back",
        };
}
