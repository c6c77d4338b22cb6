using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// What the application says over a managed connection, one statement at a time: who comes while another is executed
/// waits for it. Where a reader is open nobody can wait, for he may be the one who reads.
/// </summary>
[SuppressMessage(
    "Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to dispose of.")]
internal sealed class XaStatements(string database, XaBranch? branch, TimeProvider time)
{
    private readonly SemaphoreSlim _free = new(1, 1);
    private DbDataReader? _reader;
    private object? _atWork;

    public T Run<TStatement, T>(TStatement statement, Func<TStatement, T> execute)
    {
        branch?.ThrowUnlessActive();
        _free.Wait(Timeout.Infinite);
        try
        {
            Begin(statement);
            return Keep(execute(statement));
        }
        catch (Exception e) when (branch?.EndedBecause is { } why && XaDialect.IsOfDriver(e))
        {
            throw new XaSessionEndedException(why, e);
        }
        finally
        {
            End();
        }
    }

    public async Task<T> RunAsync<TStatement, T>(
        TStatement statement, Func<TStatement, CancellationToken, Task<T>> execute, CancellationToken cancellation)
    {
        branch?.ThrowUnlessActive();
        await _free.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            Begin(statement);
            return Keep(await execute(statement, cancellation).ConfigureAwait(false));
        }
        catch (Exception e) when (branch?.EndedBecause is { } why && XaDialect.IsOfDriver(e))
        {
            throw new XaSessionEndedException(why, e);
        }
        finally
        {
            End();
        }
    }

    /// <summary>The same for what has no result.</summary>
    public void Do<TStatement>(TStatement statement, Action<TStatement> execute) => Run(statement, one =>
    {
        execute(one);
        return true;
    });

    /// <summary>The same for what has no result.</summary>
    public Task DoAsync<TStatement>(
        TStatement statement, Func<TStatement, CancellationToken, Task> execute, CancellationToken cancellation) =>
        RunAsync(statement, async (one, cancel) =>
        {
            await execute(one, cancel).ConfigureAwait(false);
            return true;
        }, cancellation);

    /// <summary>
    /// The branch takes no statement any more: waits for the one at work, and closes a reader that was left open.
    /// </summary>
    /// <param name="cancels">What is at work is of no use any more; it gets some seconds to end.</param>
    public ValueTask StopAsync(bool cancels) =>
        _reader is null && _atWork is null ? ValueTask.CompletedTask : StopWorkAsync(cancels);

    private async ValueTask StopWorkAsync(bool cancels)
    {
        try
        {
            if (cancels)
            {
                Cancel();
            }

            Task free = _free.WaitAsync();
            await (cancels ? free.WaitAsync(ClientLimits.RequestStopPatience, time) : free).ConfigureAwait(false);
            _free.Release(); // who waited finds the branch over
            if (_reader is { IsClosed: false } open)
            {
                await open.DisposeAsync().ConfigureAwait(false);
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            // It does not end, or is broken: what is said next will fail, and tells.
        }
    }

    private void Begin(object? statement)
    {
        _atWork = statement;
        Interlocked.MemoryBarrier(); // either the branch sees it here, or it sees the branch's end
        branch?.ThrowUnlessActive();
        if (_reader is { IsClosed: false })
        {
            throw new InvalidOperationException(
                $"A reader is open on the connection to {database}, and a session of a database answers one "
                + "statement at a time: read it to its end first (for example into a list), and dispose of it.");
        }

        _reader = null;
    }

    private T Keep<T>(T result)
    {
        _reader = result as DbDataReader;
        return result;
    }

    private void End()
    {
        _atWork = null;
        _free.Release();
    }

    private void Cancel()
    {
        switch (_atWork)
        {
            case DbCommand command:
                command.Cancel();
                break;
            case DbBatch batch:
                batch.Cancel();
                break;
            default:
                break;
        }
    }
}
