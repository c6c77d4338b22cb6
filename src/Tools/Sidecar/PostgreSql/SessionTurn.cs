using System.Diagnostics.CodeAnalysis;

namespace Ccr.Sidecar;

/// <summary>Lets one connection at a time use a branch's session.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to dispose of.")]
internal sealed class SessionTurn
{
    private readonly SemaphoreSlim _free = new(1, 1);
    private volatile bool _awaitsServer;
    private volatile int _moves;

    /// <summary>
    /// Returns false if the connection whose turn it is has stayed idle. It then probably waits for the caller.
    /// </summary>
    /// <param name="ending">Completes when the wait for begun work begins. Only that wait's limit applies then.</param>
    /// <param name="cancellation">Cancelled when the work has ended.</param>
    public async Task<bool> TakeAsync(Task ending, CancellationToken cancellation)
    {
        for (int moves = _moves; !await _free.WaitAsync(SidecarLimits.Turn, cancellation); moves = _moves)
        {
            if (moves == _moves && !_awaitsServer && !ending.IsCompleted)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The connection whose turn it is has sent or received something.</summary>
    public void NoteMove(bool awaitsServer) => (_moves, _awaitsServer) = (_moves + 1, awaitsServer);

    public void Release() => _free.Release();
}
