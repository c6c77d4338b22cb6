using System.Transactions;

namespace Ccr;

/// <content>Partial rollback.</content>
public sealed partial class FakeCcr
{
    private readonly AsyncLocal<(FakeAttempt Attempt, SemaphoreSlim InnerTurn)> _savepoint = new();

    /// <inheritdoc/>
    public async Task RunInSavepointAsync(
        Func<CancellationToken, Task> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        if (Current is not { HasEnded: false } attempt)
        {
            await RunAsync(work, cancellationToken).ConfigureAwait(false);
            return;
        }

        SemaphoreSlim turn = _savepoint.Value.Attempt == attempt ? _savepoint.Value.InnerTurn : attempt.SavepointTurn;
        await turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        _savepoint.Value = (attempt, new(1, 1));
        Exception? earlier = attempt.InnerFailure;
        Action rollBack;
        lock (_lock)
        {
            rollBack = attempt.Save();
        }

        try
        {
            await work(cancellationToken).ConfigureAwait(false);
            if (attempt.InnerFailure != earlier)
            {
                throw new TransactionAbortedException("The work of an inner RunAsync failed.", attempt.InnerFailure);
            }
        }
        catch
        {
            lock (_lock)
            {
                rollBack();
            }

            throw;
        }
        finally
        {
            turn.Release();
        }
    }
}
