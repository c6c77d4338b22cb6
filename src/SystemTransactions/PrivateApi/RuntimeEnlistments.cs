using System.Collections;
using System.Reflection;
using System.Transactions;

namespace Ccr.SystemTransactions;

/// <summary>The place of one volatile enlistment in a transaction.</summary>
/// <param name="Driver">Who has enlisted.</param>
/// <param name="Give">Has the runtime call another one there from now on.</param>
internal sealed record DriverEntry(IEnlistmentNotification Driver, Action<IEnlistmentNotification> Give);

/// <summary>The runtime's private fields for volatile enlistments; tried before it is used.</summary>
internal sealed class RuntimeEnlistments
{
    private const BindingFlags Fields = BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public;
    private const string Waiting = "VolatileEnlistmentPreparingAborting";

    /// <summary>The runtime whose order of calls, and whose locking, the tests of stand-ins have seen.</summary>
    private const int RuntimeTested = 10;

    private static readonly object[] None = [];

    private readonly FieldInfo _internal = Field(typeof(Transaction), "_internalTransaction");
    private readonly FieldInfo _volatiles;
    private readonly FieldInfo _enlistments;
    private readonly FieldInfo _count;
    private readonly FieldInfo _notification;
    private readonly FieldInfo? _phaseZero;
    private readonly FieldInfo? _state;
    private readonly FieldInfo? _reason;
    private readonly FieldInfo? _isAsync;
    private readonly PropertyInfo? _vote;

    private RuntimeEnlistments()
    {
        _volatiles = Field(_internal.FieldType, "_phase1Volatiles");
        _enlistments = Field(_volatiles.FieldType, "_volatileEnlistments");
        _count = Field(_volatiles.FieldType, "_volatileEnlistmentCount");
        Type one = _enlistments.FieldType.GetElementType()!;
        _notification = Field(one, "_twoPhaseNotifications");
        _phaseZero = _internal.FieldType.GetField("_phase0Volatiles", Fields);
        _state = one.GetField("_twoPhaseState", Fields);
        _reason = _internal.FieldType.GetField("_innerException", Fields);
        _isAsync = _internal.FieldType.GetField("_asyncCommit", Fields);
        _vote = one.GetProperty("PreparingEnlistment", Fields);
    }

    /// <summary>True when the runtime calls the one to whom a seat was given.</summary>
    public bool CanReplace { get; private set; }

    /// <summary>True when <see cref="IsWaitedFor"/> and <see cref="VoteOf"/> have their members.</summary>
    public bool CanVote => _state is not null && _vote is not null
        && typeof(Transaction).Assembly.GetType($"System.Transactions.{Waiting}") is not null;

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
            if (isRight && known._phaseZero is not null && Environment.Version.Major == tested)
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
    public bool IsWaitedFor(object enlistment) =>
        _state?.GetValue(enlistment)?.GetType().Name == Waiting;

    public PreparingEnlistment? VoteOf(object enlistment) => (PreparingEnlistment?)_vote?.GetValue(enlistment);

    private static FieldInfo Field(Type type, string name) =>
        type.GetField(name, Fields) ?? throw new MissingFieldException(type.FullName, name);

    private sealed class Probe : IEnlistmentNotification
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
