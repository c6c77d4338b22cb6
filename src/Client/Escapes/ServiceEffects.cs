using System.Collections.Concurrent;
using Ccr.Protocol.Names;

namespace Ccr.Client.Escapes;

/// <summary>
/// Takes the effects that services report to a root through the managers. A report can arrive just after the root has
/// rolled back. It then precedes the service's confirmation, for which RunAsync waits.
/// </summary>
internal sealed class ServiceEffects
{
    private const int LateMax = 1_000;

    private readonly ConcurrentQueue<(AtomicActionId Action, string Text)> _late = [];

    public void Add(AtomicActionId id, AtomicAction? open, string text)
    {
        if (open is not null)
        {
            open.State.Effect.Note(text);
            return;
        }

        _late.Enqueue((id, text));
        if (_late.Count > LateMax)
        {
            _late.TryDequeue(out _);
        }
    }

    public void PassLateTo(AtomicAction action)
    {
        foreach ((_, string text) in _late.Where(one => one.Action.Equals(action.Id)))
        {
            action.State.Effect.Note(text);
        }
    }
}
