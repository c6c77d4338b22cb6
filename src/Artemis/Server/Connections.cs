using System.Collections.Concurrent;

namespace Ccr.Artemis;

/// <summary>The processes of a group that are connected and may be asked, by their ids outside.</summary>
internal sealed class Connections : IDisposable
{
    private readonly ConcurrentDictionary<int, MemberConnection> _all = new();
    private TaskCompletionSource _added = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Ends when the next one is added.</summary>
    internal Task Added => Volatile.Read(ref _added).Task;

    internal MemberConnection? this[int pid] => _all.GetValueOrDefault(pid) is { IsLost: false } member ? member : null;

    /// <summary>One that has executed another program takes its own place.</summary>
    internal void Add(MemberConnection member)
    {
        foreach (KeyValuePair<int, MemberConnection> old in _all)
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
        foreach (MemberConnection member in _all.Values)
        {
            member.Dispose();
        }
    }
}
