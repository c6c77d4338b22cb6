using System.Collections.Concurrent;

namespace Ccr.Artemis;

/// <summary>
/// The open jacket connections of a group, by process ID. <see cref="JacketListener"/> adds them, and
/// <see cref="ProcessFreezer"/> looks them up.
/// </summary>
internal sealed class JacketConnections : IDisposable
{
    private readonly ConcurrentDictionary<int, JacketConnection> _all = new();
    private TaskCompletionSource _added = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the next one is added.</summary>
    internal Task Added => Volatile.Read(ref _added).Task;

    /// <summary>Whether a living process besides the first one and process 1 was in a checkpoint.</summary>
    internal bool HasDescendants =>
        _all.Values.Any(one => one is { IsLost: false, Slot: not (MemberHead.FirstSlot or MemberHead.InitSlot) });

    internal IEnumerable<int> Pids => _all.Where(one => !one.Value.IsLost).Select(one => one.Key);

    internal JacketConnection? this[int pid] => _all.GetValueOrDefault(pid) is { IsLost: false } member ? member : null;

    /// <summary>One that has executed another program takes its own place.</summary>
    internal void Add(JacketConnection member)
    {
        foreach (KeyValuePair<int, JacketConnection> old in _all)
        {
            if ((old.Value.IsLost || old.Key == member.Pid) && _all.TryRemove(old))
            {
                old.Value.Dispose();
            }
        }

        _all[member.Pid] = member;
        Interlocked.Exchange(ref _added, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    public void Dispose()
    {
        foreach (JacketConnection member in _all.Values)
        {
            member.Dispose();
        }
    }
}
