using System.Collections;
using System.Reflection;
using System.Transactions;
using Ccr.Client;

namespace Ccr.SystemTransactions;

/// <summary>The place of one volatile enlistment in a transaction.</summary>
/// <param name="Driver">Who has enlisted.</param>
/// <param name="Give">Has the runtime call another one there from now on.</param>
internal sealed record DriverEntry(IEnlistmentNotification Driver, Action<IEnlistmentNotification> Give);

/// <summary>The runtime's private fields for volatile enlistments; tried before it is used.</summary>
internal sealed class RuntimeEnlistments
{
    /// <summary>The latest runtime whose order of calls and whose locking the tests of stand-ins cover.</summary>
    private const int RuntimeTested = 11;

    private static readonly object[] None = [];

    private readonly FieldInfo _internal = Required(DotNetNames.InternalTransaction);
    private readonly FieldInfo _volatiles = Required(DotNetNames.PhaseOne);
    private readonly FieldInfo _enlistments = Required(DotNetNames.Enlistments);
    private readonly FieldInfo _count = Required(DotNetNames.EnlistmentCount);
    private readonly FieldInfo _notification = Required(DotNetNames.Notification);
    private readonly FieldInfo? _phaseZero = Field(DotNetNames.PhaseZero);
    private readonly FieldInfo? _state = Field(DotNetNames.EnlistmentState);
    private readonly FieldInfo? _reason = Field(DotNetNames.AbortReason);
    private readonly FieldInfo? _isAsync = Field(DotNetNames.IsAsyncCommit);
    private readonly NamedMember _vote = DotNetNames.Vote;

    private RuntimeEnlistments()
    {
    }

    /// <summary>True when the runtime calls the one to whom a seat was given.</summary>
    public bool CanReplace { get; private set; }

    /// <summary>Tries the fields on a transaction of its own; null where this runtime is built otherwise.</summary>
    public static RuntimeEnlistments? TryMake(int tested = RuntimeTested)
    {
        try
        {
            RuntimeEnlistments known = new();
            using CommittableTransaction trial = new();
            Probe first = new(), second = new(), standIn = new();
            trial.EnlistVolatile(first, EnlistmentOptions.None);
            trial.EnlistVolatile(second, EnlistmentOptions.None);
            bool isRight = known.Enlisted(trial).SequenceEqual([first, second]);
            if (isRight && known._phaseZero is not null && Environment.Version.Major <= tested)
            {
                known.SeatOf(known.Enlistments(trial)[1]).Give(standIn);
            }

            trial.Rollback();
            known.CanReplace = standIn.IsRolledBack && !second.IsRolledBack;
            return isRight ? known : null;
        }
        catch (Exception e) when (e is MissingFieldException or NullReferenceException or InvalidCastException
            or FieldAccessException or ArgumentException or TransactionException)
        {
            return null;
        }
    }

    /// <summary>What the runtime locks while it changes the transaction's state.</summary>
    public object LockOf(Transaction transaction) => _internal.GetValue(transaction)!;

    /// <summary>True when the application waits for the outcome anyway, and this thread may do the same.</summary>
    public bool MayWaitForOutcome(Transaction transaction) =>
        LockOf(transaction) is { } state && _isAsync?.GetValue(state) is false && !Monitor.IsEntered(state);

    /// <summary>True when somebody has enlisted to be asked before the first phase.</summary>
    public bool HasPhaseZero(Transaction transaction) =>
        (int)_count.GetValue(_phaseZero!.GetValue(_internal.GetValue(transaction)))! > 0;

    /// <summary>Replaces the exception that the application will get as the reason for a rollback, if any.</summary>
    public void ReplaceReason(Transaction transaction, Func<Exception, Exception> replace)
    {
        object state = _internal.GetValue(transaction)!;
        if (_reason?.GetValue(state) is Exception reason)
        {
            _reason.SetValue(state, replace(reason));
        }
    }

    public DriverEntry SeatOf(object enlistment) => new(
        (IEnlistmentNotification)NotificationOf(enlistment)!, other => _notification.SetValue(enlistment, other));

    public IReadOnlyList<object> Enlisted(Transaction transaction) =>
        Enlistments(transaction) is { Count: > 0 } all ? [.. all.Select(NotificationOf).OfType<object>()] : None;

    public IReadOnlyList<object> Enlistments(Transaction transaction)
    {
        object set = _volatiles.GetValue(_internal.GetValue(transaction)!)!;
        int count = (int)_count.GetValue(set)!;
        return count == 0
            ? None
            : [.. ((IEnumerable)_enlistments.GetValue(set)!).Cast<object?>().Take(count).OfType<object>()];
    }

    public object? NotificationOf(object enlistment) => _notification.GetValue(enlistment);

    /// <summary>It was asked for its vote, has not answered, and the transaction is rolled back.</summary>
    public bool IsWaitedFor(object enlistment) => DotNetNames.WaitingState.IsTypeOf(_state?.GetValue(enlistment));

    public PreparingEnlistment? VoteOf(object enlistment) => (PreparingEnlistment?)_vote.ValueOf(enlistment);

    private static FieldInfo? Field(NamedMember member) => member.In(typeof(Transaction).Assembly) as FieldInfo;

    private static FieldInfo Required(NamedMember member) =>
        Field(member) ?? throw new MissingFieldException(member.TypeName, member.Name);

    /// <summary>A participant without any work.</summary>
    internal sealed class Probe : IEnlistmentNotification
    {
        public bool IsRolledBack { get; private set; }

        public void Prepare(PreparingEnlistment preparingEnlistment) => preparingEnlistment.Done();

        public void Commit(Enlistment enlistment) => enlistment.Done();

        public void Rollback(Enlistment enlistment)
        {
            IsRolledBack = true;
            enlistment.Done();
        }

        public void InDoubt(Enlistment enlistment) => enlistment.Done();
    }
}
