using System.Net;
using Ccr.Protocol;

namespace Ccr.Artemis.Checkpoints.Status;

/// <summary>
/// The sockets and named pipes through which the program has talked to the outside without a door, as its jackets have
/// recorded them (before/outside.h). A restart would repeat or undo what it has sent there.
/// </summary>
internal sealed class OutsideConnections
{
    private const string Outbound = "to-", Inbound = "from-", Datagram = "udp-";
    private const int DoorsMax = 5;

    /// <summary>Behind a door, an operator's client connects now and then, and a proxy all the time.</summary>
    private const long RecentNs = 60_000_000_000;

    private readonly HashSet<string> _bypassing = [], _others = [];
    private readonly SortedSet<string> _doors = new(StringComparer.Ordinal);
    private readonly bool _hasUdp, _hasCalledOut;

    /// <param name="folder">The group.</param>
    /// <param name="settings">Its settings.</param>
    /// <param name="mayHaveClient">Whether an outside client of a Unix socket may still be connected.</param>
    internal OutsideConnections(GroupFolder folder, GroupSettings settings, bool mayHaveClient = false)
    {
        UncoveredPaths uncovered = new(folder, settings);
        foreach ((string link, string name) in folder.Records(Outbound).Concat(folder.Records(Inbound)))
        {
            bool isOutbound = Path.GetFileName(link).StartsWith(Outbound, StringComparison.Ordinal);
            if (IPEndPoint.TryParse(name, out IPEndPoint? address))
            {
                _bypassing.Add($"{address}");
                _doors.Add(isOutbound ? $"{folder.Name}:{address.Port}={address}" : $"{address}={address.Port}");
            }
            else if (!uncovered.IsIgnored(name) && !uncovered.IsIgnored(NamedFiles.RealPath(name)))
            {
                // A transaction at a manager can include the checkpoint.
                bool isCcr = Path.GetFileName(name) is "manager.sock" or "location.sock";
                bool isCurrent = isOutbound || mayHaveClient || !settings.HasOwnNetwork
                    || FileClock.NowNs - FileState.Under(link)?.WrittenNs < RecentNs;
                (isCurrent && !isCcr ? _bypassing : _others).Add(name);
                _hasCalledOut |= isOutbound && !isCcr;
            }
        }

        foreach ((_, string name) in folder.Records(Datagram))
        {
            _hasUdp = true;
            _bypassing.Add($"UDP to {(IPEndPoint.TryParse(name, out IPEndPoint? address) ? address : name)}");
        }

        Problem = _bypassing.Count == 0 ? null : new(
            StatusProblem.UncoveredSocket,
            (settings.HasOwnNetwork
                ? $"The program bypasses its doors through {UncoveredPaths.Quoted(_bypassing)}. "
                : $"The program talks to the outside without a door, through {UncoveredPaths.Quoted(_bypassing)}. ")
            + $"A restart would repeat or undo what it has sent there. {Remedy()}");
        Obstacle = settings.HasOwnNetwork && !_hasCalledOut ? null : Problem;
    }

    /// <summary>Null if there are none that count.</summary>
    internal StatusProblem? Problem { get; }

    /// <summary>The problem, unless it is only an operator's client of a group with a door.</summary>
    internal StatusProblem? Obstacle { get; }

    internal string? Note => _others.Count == 0
        ? null
        : $"No checkpoint covers what the program has sent through {UncoveredPaths.Quoted(_others)}.";

    /// <summary>When the program has last accepted an outside client, as a file's time. 1 if never.</summary>
    internal static long LastClientNs(GroupFolder folder) =>
        folder.Records(Inbound).Max(one => FileState.Under(one.Link)?.WrittenNs) ?? 1;

    private string Remedy() => _hasUdp ? "Use TCP through a --door, which carries no UDP."
        : _doors.Count == 0
        ? "Use TCP through a --door, or run the other process in the group. If that is harmless, add the path to "
            + "--ignore."
        : $"Start it from the beginning with {string.Join(' ', _doors.Take(DoorsMax).Select(InShell))}.";

    private static string InShell(string door) => $"--door {ShellWord.Quoted(door)}";
}
