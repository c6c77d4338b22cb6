using System.Globalization;

namespace Ccr.Artemis;

/// <summary>Who descends from a process. While they run, the answer may miss one that changes its parent.</summary>
internal static class ProcessTree
{
    /// <summary>Parents before their children; zombies too.</summary>
    internal static List<int> Below(int pid)
    {
        List<int> all = [.. ChildrenOf(pid)];
        for (int i = 0; i < all.Count; i++)
        {
            all.AddRange(ChildrenOf(all[i]));
        }

        return [.. all.Distinct()];
    }

    /// <summary>A sentence about a process, with its id and name before it.</summary>
    internal static string About(int pid, string sentence) =>
        $"Process {pid} ({ProcessStatus.Read($"/proc/{pid}")?["Name"] ?? "ended"}): {sentence}";

    private static IEnumerable<int> ChildrenOf(int pid) => ProcFiles.Threads($"/proc/{pid}")
        .SelectMany(thread => (ProcFiles.Text(thread + "/children") ?? "").Split(' '))
        .Where(word => word.Length > 0).Select(word => int.Parse(word, CultureInfo.InvariantCulture));
}
