using System.Transactions;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// The first volatile enlistment of a scope in assisted mode, so that the runtime asks it before any driver: the
/// manager hears of the branches before the first PREPARE is sent (SEM-9), unless it need not hear of them. It also
/// bounds the first phase.
/// </summary>
internal sealed class PhaseOne(CcrTransactions owner, AssistedWork work, Transaction transaction)
    : IEnlistmentNotification
{
    private static readonly TimeSpan Answering = TimeSpan.FromMilliseconds(500); // whoever votes at that moment

    private ITimer? _limit;
    private int _tooLong;
    private int _gate; // 1: the commit counts as under way; 2: it is over

    /// <summary>All have prepared.</summary>
    public void IsOver() => _limit?.Dispose();

    /// <summary>The scope has ended, in whatever way.</summary>
    public void LeaveGate()
    {
        if (Interlocked.Exchange(ref _gate, 2) == 1)
        {
            owner.Client.Commits.Leave();
        }
    }

    /// <inheritdoc/>
    public void Prepare(PreparingEnlistment preparingEnlistment)
    {
        if (Blocking.Run(owner.Client.Commits.EnterAsync()) && Interlocked.CompareExchange(ref _gate, 1, 0) != 0)
        {
            owner.Client.Commits.Leave(); // rolled back meanwhile
        }

        try
        {
            work.Begin();
        }
        catch (Exception e)
        {
            preparingEnlistment.ForceRollback(e); // the action is rolled back already, or the manager is out of reach
            return;
        }

        _limit = owner.Options.Time.CreateTimer(
            static own => ((PhaseOne)own!).TooLong(), this, owner.Options.PrepareTimeout, Timeout.InfiniteTimeSpan);

        // The decision is asked for in the thread of the last vote, which has to be the one that ends the scope.
        if (!work.TrySideBySide(then: preparingEnlistment.Prepared))
        {
            preparingEnlistment.Prepared();
        }
    }

    /// <inheritdoc/>
    public void Commit(Enlistment enlistment) => End(enlistment);

    /// <inheritdoc/>
    public void Rollback(Enlistment enlistment)
    {
        if (_limit is not null)
        {
            _ = AnswerForSilentAsync();
        }
        else if (AbruptEnd.WhyAborted(transaction) is TimeoutException)
        {
            EnlistedDrivers.Disconnect(transaction);
        }
        else if (work.Action.State.Watch is { } watch
            && EnlistedDrivers.FailedDatabase(transaction, owner.Databases) is { } database)
        {
            watch.NoteFailedSession(database);
        }

        End(enlistment);
    }

    /// <inheritdoc/>
    public void InDoubt(Enlistment enlistment) => End(enlistment);

    /// <summary>A participant has not voted for too long, or threw: then the runtime asks nobody any more.</summary>
    private void TooLong()
    {
        if (Interlocked.Exchange(ref _tooLong, 1) != 0)
        {
            return;
        }

        try
        {
            owner.Log($"{work.Action.Id}: not all participants prepared in time, so it is rolled back.");
            transaction.Rollback(new TimeoutException(
                "Not all participants of the transaction prepared in time, or one of them threw an exception."));
        }
        catch (Exception e) when (e is TransactionException or InvalidOperationException)
        {
            owner.Log($"{work.Action.Id}: {e.Message}"); // it was decided at the same moment
        }
    }

    /// <summary>
    /// The first phase ended with a rollback: a driver that threw in it hears of that too, so that its session and its
    /// locks are free.
    /// </summary>
    private async Task AnswerForSilentAsync()
    {
        try
        {
            using Transaction own = transaction.Clone();
            await Task.Delay(Answering, owner.Options.Time).ConfigureAwait(false);
            EnlistedDrivers.AnswerForSilent(own);
        }
        catch (Exception e)
        {
            owner.Log($"{work.Action.Id}: a driver that failed in its first phase could not be told to roll back. "
                + $"Its session keeps its locks until the connection is closed. {e.Message}");
        }
    }

    private void End(Enlistment enlistment)
    {
        _limit?.Dispose();
        enlistment.Done();
    }
}
