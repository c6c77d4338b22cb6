namespace Ccr.Artemis;

/// <summary>
/// Compares a node's own options of 'artemis up' with those of the running program. A failover keeps the latter, so a
/// difference takes effect only at a later start.
/// </summary>
internal static class OptionComparison
{
    /// <summary>One sentence for each difference.</summary>
    internal static IEnumerable<string> Differences(GroupSettings running, GroupSettings own, string node, string group)
    {
        foreach (((string name, string? used), (_, string? given)) in Of(running, group).Zip(Of(own, group)))
        {
            if (used is not null && used != given)
            {
                yield return $"'up' on {node} has {Words(name, given)}, but the program runs with {Words(name, used)}.";
            }
        }

        if (running.CommandHash is { } command && command != own.CommandHash)
        {
            yield return $"'up' on {node} has another command than the running program.";
        }

        static string Words(string name, string? value) => value is null or "" ? $"no {name}" : $"{name} '{value}'";
    }

    /// <summary>Why this node's options miss the files of a program that the other node started, or null.</summary>
    internal static string? LostFiles(GroupSettings before, GroupSettings own)
    {
        if (before.Origin is not { Node: { } node } origin || own.Origin?.Node is null || node == own.Origin.Node)
        {
            return null;
        }

        return before.Files.FirstOrDefault(path => !Covers(own, path)) is { } lost
            ? $"{node} started the program with its files in '{lost}', which --files does not include here."
            : origin.Directory != own.Origin.Directory && Covers(before, origin.Directory)
            ? $"{node} started the program in '{origin.Directory}', and 'up' runs in '{own.Origin.Directory}' here."
            : null;
    }

    private static bool Covers(GroupSettings settings, string path) =>
        settings.Files.Any(one => (path + "/").StartsWith(one.TrimEnd('/') + "/", StringComparison.Ordinal));

    /// <summary>A value is null if it is unknown, and empty if the option is absent.</summary>
    private static (string Name, string? Value)[] Of(GroupSettings settings, string group) =>
    [
        ("the working directory", settings.Origin?.Directory),
        ("--files", Sorted(settings.Files.Select(path => Path.TrimEndingDirectorySeparator(path)))),
        ("--ignore", Sorted(settings.Ignored ?? [])),
        ("--door", Sorted(settings.Doors.Select(door => door.Words(group)))),
        ("--address", settings.Address ?? ""),
        ("--witness", settings.Witness ?? ""),
        ("--every", settings.EveryMs == 0 ? "" : $"{settings.EveryMs}ms"),
        ("--alone-after", settings.AloneAfterMs == 0 ? "" : $"{settings.AloneAfterMs}ms"),
        ("--space-limit", settings.SpaceLimitOctets == 0 ? "" : $"{settings.SpaceLimitOctets}B"),
        ("--parts", settings.Listen is null ? "" : "true"),
    ];

    private static string Sorted(IEnumerable<string> values) =>
        string.Join(", ", values.Distinct().Order(StringComparer.Ordinal));
}
