using System.Net;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// The endpoints of the doors' connections, each as "OWN CLIENT". The door reports them to the checkpoint server, which
/// sends them to the backup with its heartbeats. After a failover, the backup's door resets them.
/// </summary>
internal sealed class ClientEndpoints
{
    private const int ToldAtOnce = 1_000;

    private readonly Lock _lock = new();
    private readonly HashSet<string> _all = [];
    private readonly HashSet<string> _changed = [];
    private bool _isAnew;

    /// <summary>Set for a new one: that one has gone can wait.</summary>
    internal AsyncSignal Changed { get; } = new();

    /// <summary>Those that a lost machine had, if this one has just taken over from it.</summary>
    internal static List<(IPEndPoint Own, IPEndPoint Caller)> TakeLost(GroupFolder folder)
    {
        List<(IPEndPoint, IPEndPoint)> lost = [];
        foreach (string line in File.Exists(folder.LostClients) ? File.ReadAllLines(folder.LostClients) : [])
        {
            if (line.Split(' ') is [var here, var there] && IPEndPoint.TryParse(here, out IPEndPoint? own)
                && IPEndPoint.TryParse(there, out IPEndPoint? caller))
            {
                lost.Add((own, caller));
            }
        }

        File.Delete(folder.LostClients);
        return lost;
    }

    internal void LeaveAsLost(GroupFolder folder)
    {
        lock (_lock)
        {
            if (_all.Count > 0 && folder.Exists)
            {
                File.WriteAllLines(folder.LostClients, _all);
            }
        }
    }

    internal void Note(string connection, bool isOpen)
    {
        lock (_lock)
        {
            _ = isOpen ? _all.Add(connection) : _all.Remove(connection);
            _changed.Add(connection);
            if (_changed.Count > DoorLimits.ConnectionsMax) // nobody takes them: the backup is away
            {
                _changed.Clear();
                _isAnew = true;
            }
        }

        if (isOpen)
        {
            Changed.Set();
        }
    }

    internal void Clear()
    {
        lock (_lock)
        {
            _all.Clear();
            _isAnew = true;
        }
    }

    /// <summary>What has changed since the last call, or all.</summary>
    internal IReadOnlyList<BackupCallers> Changes(bool anew)
    {
        lock (_lock)
        {
            anew |= _isAnew;
            List<BackupCallers> changes =
            [
                .. anew ? [new BackupCallers(true, [], [])] : Array.Empty<BackupCallers>(),
                .. (anew ? _all : _changed).Chunk(ToldAtOnce).Select(some => new BackupCallers(
                    false, [.. some.Where(_all.Contains)], [.. some.Where(one => !_all.Contains(one))])),
            ];
            _changed.Clear();
            _isAnew = false;
            return changes;
        }
    }

    /// <summary>On the backup.</summary>
    internal void Take(BackupCallers? told)
    {
        lock (_lock)
        {
            if (told is { Anew: true })
            {
                _all.Clear();
            }

            _all.ExceptWith(told?.Closed ?? []);
            _all.UnionWith(told?.Opened.Take(DoorLimits.ConnectionsMax - _all.Count) ?? []);
        }
    }
}
