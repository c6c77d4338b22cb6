using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Support;

/// <summary>
/// Programs that work round after round, check each one themselves, and print its number, until the file "go" is there.
/// </summary>
internal static class Rounds
{
    private const int PatienceSeconds = 120;

    internal static int Kills =>
        int.TryParse(Environment.GetEnvironmentVariable("CCR_ARTEMIS_KILLS"), out int asked) ? asked : 3;

    /// <summary>One of tests/Programs/Artemis.Programs, ready for a shell.</summary>
    internal static string Named(string program) => $"'{Path.Combine(AppContext.BaseDirectory, "programs", program)}'";

    internal static string CommandOf(string kind) => kind switch
    {
        "ring" => Named("ring"),
        "pool" => $"python3 {Named("pool.py")}",
        _ => $"bash {Named("rounds.sh")} {kind}",
    } + " > output 2>&1";

    /// <summary>Waits for the end of the next round.</summary>
    internal static Task GoOnAsync(Work work)
    {
        int done = Count(work);
        return Until.TrueAsync(() => Count(work) > done, $"round {done + 1} ends", PatienceSeconds * 1_000);
    }

    /// <summary>Kills all at once, at a random time: perhaps in the middle of a cut.</summary>
    internal static async Task KillAtOnceAsync(GroupFolder group, Random random)
    {
        await Task.Delay(random.Next(50));
        _ = Signals.Send(group.Member!.Value, Signals.Kill);
        await Until.TrueAsync(() => group.Member is null, "the killed group is gone");
    }

    /// <summary>In a random order: the others see it, and act on it, before they are killed too.</summary>
    internal static async Task KillOneByOneAsync(GroupFolder group, Random random)
    {
        await Task.Delay(random.Next(50));
        while (group.Init is { } init)
        {
            int[] members = [.. ProcessTree.Below(init)];
            random.Shuffle(members);
            foreach (int pid in members)
            {
                _ = Signals.Send(pid, Signals.Kill);
                await Task.Delay(random.Next(5));
            }
        }
    }

    /// <summary>Lets it end: it has printed each number once, and nothing else.</summary>
    internal static async Task EndWellAsync(Work work, Func<Task<int>> ended)
    {
        await GoOnAsync(work);
        work.Write("go", "");
        int code = await ended();
        Assert.True(code == 0 && Count(work) > 0, $"ended with {code}: {work.Said()}");
    }

    private static int Count(Work work)
    {
        string path = Path.Combine(work.Folder, Jacketed.Output);
        string[] lines = File.Exists(path) ? File.ReadAllText(path).Split('\n')[..^1] : [];
        if (!lines.SequenceEqual(Enumerable.Range(1, lines.Length).Select(round => $"{round}")))
        {
            Assert.Fail(work.Said());
        }

        return lines.Length;
    }
}
