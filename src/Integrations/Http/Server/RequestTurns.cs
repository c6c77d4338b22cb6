using Ccr.Protocol.Names;

namespace Ccr.Http;

/// <summary>
/// Lets the requests of one transaction run one at a time. A transaction can have several branches at a service, and a
/// handler that has responded early may still run in one of them.
/// </summary>
internal sealed class RequestTurns
{
    private readonly Dictionary<AtomicActionId, (SemaphoreSlim Turn, int Requests)> _actions = [];

    /// <summary>Returns the semaphore that the transaction's running request holds. Call Leave afterwards.</summary>
    public SemaphoreSlim Join(AtomicActionId action)
    {
        lock (_actions)
        {
            (SemaphoreSlim turn, int requests) = _actions.TryGetValue(action, out var known) ? known : (new(1), 0);
            _actions[action] = (turn, requests + 1);
            return turn;
        }
    }

    public void Leave(AtomicActionId action)
    {
        lock (_actions)
        {
            if (_actions.Remove(action, out var known) && known.Requests > 1)
            {
                _actions[action] = (known.Turn, known.Requests - 1);
            }
        }
    }
}
