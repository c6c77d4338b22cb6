using System.Transactions;

namespace Ccr.Client.Ambient;

/// <summary>How the transaction of a RunAsync has ended.</summary>
/// <param name="HasCommitted">Null if that is unknown.</param>
/// <param name="Error">Why it has not committed, if this process knows.</param>
/// <param name="IsAwaited">False in a handler, whose request may end before the outcome is known.</param>
internal readonly record struct RunOutcome(bool? HasCommitted, Exception? Error, bool IsAwaited);

/// <summary>A library's own transaction that stands for a RunAsync, such as that of a DbContext.</summary>
internal interface IRunMember
{
    /// <summary>Called once, in the transaction, after the work. An exception fails the work.</summary>
    Task BeforeCommitAsync(CancellationToken cancellation);

    /// <summary>Called outside any transaction. It must not throw.</summary>
    Task EndedAsync(RunOutcome outcome);
}

/// <summary>The members of an outermost RunAsync: of one attempt at the root, or of one call in a handler.</summary>
internal sealed class RunMembers
{
    private ExecutionContext? _flow;
    private List<IRunMember>? _all;
    private int _asked;

    /// <summary>The members of the RunAsync in whose transaction the running code works, or null.</summary>
    public static RunMembers? Current => At(TransactionContext.Locate()) is { IsOpen: true } open ? open : null;

    /// <summary>
    /// True for code that is in no transaction, and has not left one by a scope. A library may have started it without
    /// the ExecutionContext of its caller, as HybridCache starts its factory.
    /// </summary>
    public static bool IsWithoutFlow =>
        TransactionContext.Locate() is WorkPlace.None && CurrentScope.Key is null && CurrentScope.Find().Scope is null;

    /// <summary>True while the work runs.</summary>
    public bool IsOpen => Volatile.Read(ref _flow) is not null;

    /// <summary>True if a member has not been asked by <see cref="BeforeCommitAsync"/> yet.</summary>
    public bool HasUnasked => _asked < _all?.Count;

    /// <summary>The members of the RunAsync that has created the transaction of a place, also after its work.</summary>
    public static RunMembers? At(WorkPlace place) => place switch
    {
        WorkPlace.HandlerRun handler => handler.Run.Members,
        Transaction scope => RunAttempt.MembersOf(scope),
        WorkPlace.None or WorkPlace.CompletedScope or WorkPlace.Outlived or WorkPlace.Entered => null,
    };

    /// <summary>Called in the scope of the work.</summary>
    public void Open() => _flow = ExecutionContext.Capture();

    public void Close() => Volatile.Write(ref _flow, null);

    public void Add(IRunMember member)
    {
        List<IRunMember> all = LazyInitializer.EnsureInitialized(ref _all, static () => []);
        lock (all)
        {
            all.Add(member);
        }
    }

    /// <summary>Starts code as if the work had started it.</summary>
    /// <exception cref="TransactionAbortedException">The work has ended.</exception>
    public Task StartInWork(Func<Task> code)
    {
        Task? started = null;
        ExecutionContext.Run(
            _flow ?? throw new TransactionAbortedException("The work of RunAsync has ended, so nothing was executed."),
            _ => started = code(), null);
        return started!;
    }

    /// <summary>Asks each member once. That includes the members which join meanwhile.</summary>
    public async Task BeforeCommitAsync(CancellationToken cancellation)
    {
        while (HasUnasked)
        {
            await MemberAt(_asked++).BeforeCommitAsync(cancellation).ConfigureAwait(false);
        }
    }

    public Task EndedAsync(RunOutcome outcome) => _all is null ? Task.CompletedTask : TellAsync(outcome);

    /// <summary>Tells the members the outcome of a service's branch when that is known.</summary>
    public void EndWith(AttemptFence branch)
    {
        if (_all is not null)
        {
            _ = TellLaterAsync();
        }

        async Task TellLaterAsync()
        {
            bool? hasCommitted = await branch.OutcomeAsync().ConfigureAwait(false);
            await TellAsync(new RunOutcome(hasCommitted, Error: null, IsAwaited: false)).ConfigureAwait(false);
        }
    }

    private IRunMember MemberAt(int index)
    {
        lock (_all!)
        {
            return _all[index];
        }
    }

    private async Task TellAsync(RunOutcome outcome)
    {
        for (int i = 0; i < _all!.Count; i++)
        {
            await MemberAt(i).EndedAsync(outcome).ConfigureAwait(false);
        }
    }
}
