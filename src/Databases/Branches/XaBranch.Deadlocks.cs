using System.Globalization;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <content>What the <see cref="DeadlockDetector"/> sees of a branch, and how it stops a victim.</content>
internal sealed partial class XaBranch
{
    private const int Committing = -1;

    /// <summary>The latest interruption, or <see cref="Task.CompletedTask"/> when no more may begin.</summary>
    private Task? _interruption;
    private volatile bool _isTerminated;

    /// <summary>
    /// False if the branch cannot be found in the server's lock views. A pooler hides the backend's number.
    /// </summary>
    internal bool IsVisible =>
        Stage != BranchStage.Over && !_isTerminated && ServerIds.Backend != 0 && !Where.Sessions.Pins;

    /// <summary>A number that changes with each statement, or 0 while the session is idle.</summary>
    internal int RunningStatement => Stage != BranchStage.Active ? 0
        : _isEnding ? Committing
        : Connection.Statements.IsBusy || (DriverTraits.IsExecuting(Inner) ?? Where.UseDriverCommands)
            ? Connection.Statements.Count + 1
        : 0;

    /// <summary>
    /// The branch's names in a <see cref="LockWait"/>: its backend and its transaction ID. PostgreSQL's prepared
    /// transactions have no backend.
    /// </summary>
    internal string[] LockOwners =>
    [
        ServerIds.Backend.ToString(CultureInfo.InvariantCulture),
        string.Create(CultureInfo.InvariantCulture, $"x{(uint)ServerIds.Xid}"),
    ];

    /// <summary>The <see cref="LockOwners"/> of its transaction's branches in another database.</summary>
    internal string[] LockOwnersIn(XaDatabase database)
    {
        lock (OpenTransaction.Lock)
        {
            return [.. Ticket.Transaction.Tickets.Where(one => one.Branch?.Where == database)
                .SelectMany(one => one.Branch!.LockOwners)];
        }
    }

    /// <summary>Acts on the backend from another connection. No other transaction gets the session meanwhile.</summary>
    internal async Task InterruptAsync(Func<int, Task> interrupt)
    {
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Volatile.Read(ref _interruption) is var last && last != Task.CompletedTask && IsConnected
            && Interlocked.CompareExchange(ref _interruption, done.Task, last) == last)
        {
            try
            {
                await interrupt(ServerIds.Backend).ConfigureAwait(false);
            }
            finally
            {
                done.SetResult();
            }
        }
    }

    internal async Task TerminateAsync(ILockViews views)
    {
        await InterruptAsync(views.TerminateAsync).ConfigureAwait(false);
        _isTerminated = true;
    }

    private Task EndInterruptionsAsync() =>
        Interlocked.Exchange(ref _interruption, Task.CompletedTask) ?? Task.CompletedTask;

    private XaSessionEndedException? DeadlockError() => Ticket.Transaction.Deadlock is { } why
        ? new XaSessionEndedException(why.Text, new CcrRefusedException(why))
        {
            MayRetry = true,
            State = Where.Engine.DeadlockState,
        }
        : null;
}
