using System.Collections.Concurrent;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>A branch of a transaction at this Server (resource manager).</summary>
public sealed class BranchContext
{
    private static readonly CancellationTokenSource StoppedBefore = CancelledSource();

    private readonly IBranchOwner _owner;
    private readonly Dictionary<string, Task<IApplicationBranch>> _opening = new(0, StringComparer.Ordinal);
    private CancellationTokenSource? _stopped;
    private RefusalCode? _transientCause;
    private TaskCompletionSource? _rollbackOrdered;
    private CommitCallbacks? _callbacks;
    private ConcurrentQueue<HeldTransaction>? _held;
    private int _below;

    internal BranchContext(IBranchOwner owner, AtomicActionId action, BranchId branch, ManagerIdentity manager)
    {
        _owner = owner;
        Action = action;
        Branch = branch;
        Manager = manager;
        Work = new EnlistedWork(this);
        Effect = new OutsideEffect(this);
        Fence = AttemptFence.OfBranch(owner.Options.Time, owner.Options.Warnings);
    }

    /// <summary>The transaction ID.</summary>
    public AtomicActionId Action { get; }

    /// <summary>The branch ID. A transaction can have several branches at one Server, which share its locks.</summary>
    public BranchId Branch { get; }

    /// <summary>The manager that may finish the branch. Store it with a prepared branch.</summary>
    public ManagerIdentity Manager { get; }

    /// <summary>
    /// Cancelled when the branch is rolled back, so that its running requests can stop. If they go on for half a
    /// second, the database ends their sessions.
    /// </summary>
    public CancellationToken Stopped => Volatile.Read(ref _stopped)?.Token ?? NewStopped();

    /// <summary>
    /// Completes when a rollback is requested. The rollback waits for a running PrepareAsync, which should therefore
    /// stop waiting.
    /// </summary>
    public Task RollbackOrdered => RollbackOrder.Task;

    internal TaskCompletionSource RollbackOrder => LazyInitializer.EnsureInitialized(
        ref _rollbackOrdered, static () => new(TaskCreationOptions.RunContinuationsAsynchronously));

    /// <summary>The resource sets it with its vote, and gets it back with each order to commit (SEM-24).</summary>
    internal JournalPosition? Prepared { get; set; }

    /// <summary>Any state that the resource keeps with the branch. It does not survive a restart.</summary>
    public object? Tag { get; set; }

    /// <summary>
    /// Rolls the branch back on the Server's initiative, for example after a deadlock. The resource's RollbackAsync is
    /// called, and then the manager is notified. Returns false, without effect, if the branch is prepared.
    /// </summary>
    public bool Refuse(Refusal refusal)
    {
        NoteOverload(refusal.OverloadedService);
        NoteOtherCause(CcrRetry.IsPassing(refusal));
        if (OverloadedService is { } service)
        {
            refusal = refusal with { OverloadedService = service };
        }

        refusal = Explain(refusal.Code == RefusalCode.Resource && _transientCause is { } code
            ? refusal with { Code = code }
            : refusal);
        EffectOutside ??= refusal.Code == RefusalCode.EffectOutside ? refusal : null;
        return _owner.Refuse(this, refusal);
    }

    /// <summary>An event that lets later work fail with errors that do not name it, and what to do about it.</summary>
    internal string? LikelyCause { get; set; }

    internal Refusal Explain(Refusal why) => Effect.Explain(why.Code == RefusalCode.Resource && LikelyCause is { } cause
        ? why with { Text = $"{cause} The handler's error was: {why.Text}" }
        : why);

    /// <inheritdoc cref="ActionState.Effect"/>
    internal OutsideEffect Effect { get; }

    /// <summary>The service whose overload has failed the branch: this one, or one below it.</summary>
    internal string? OverloadedService { get; private set; }

    /// <summary>True after a transient error that is no overload, such as a conflict or a lost connection.</summary>
    internal bool HasOtherCause { get; private set; }

    /// <summary>Only the first cause of a failure counts.</summary>
    internal void NoteOverload(string? service) => OverloadedService ??= HasOtherCause ? null : service;

    /// <inheritdoc cref="ActionState.EffectOutside"/>
    internal Refusal? EffectOutside { get; private set; }

    /// <summary>After an error that RunAsync retries, the failure of a request lets the caller retry.</summary>
    internal void NoteError(Exception error)
    {
        Work.NoteError(error);
        NoteOverload(TransientErrors.IsOfBusyDatabase(error) ? ServerOptions.Name : null);
        _transientCause ??= TransientErrors.ForbidsRetry(error) || TransientErrors.IsOverload(error) ? null
            : TransientErrors.IsConflict(error) ? RefusalCode.Deadlock
            : TransientErrors.IsUnavailable(error) ? RefusalCode.AssociationLost
            : TransientErrors.IsTransient(error) ? RefusalCode.RetryLater
            : null;
        NoteOtherCause(_transientCause is not null);
    }

    /// <summary>An error after the rollback is a consequence, and not its cause.</summary>
    private void NoteOtherCause(bool isTransient) => HasOtherCause |= isTransient && OverloadedService is null
        && Volatile.Read(ref _stopped) is not { IsCancellationRequested: true };

    /// <summary>Adds another Server to the transaction, below this branch.</summary>
    /// <exception cref="CcrRefusedException">That Server could not begin its branch. Roll this branch back.</exception>
    public Task<ServerPlace> TransOpenSubAsync(string server, CancellationToken cancellation = default)
    {
        Savepoint.NoteRequest(Action);
        HasCalled = true;
        return _owner.TransOpenSubAsync(this, server, cancellation);
    }

    /// <summary>Adds another Server below this branch, and returns the context for requests to it.</summary>
    /// <exception cref="CcrRefusedException">That Server could not begin its branch. Roll this branch back.</exception>
    public async Task<RequestContext> RequestContextAsync(string server, CancellationToken cancellation = default)
    {
        ServerPlace place = await TransOpenSubAsync(server, cancellation).ConfigureAwait(false);
        return RequestProof.Context(Action, place);
    }

    /// <summary>Creates the ID for a database branch below this one.</summary>
    public BranchId NewBranch() => _owner.NewBranch(this);

    /// <summary>
    /// Enlists a database branch of this node, and reports it to the manager. The Server commits it or rolls it back
    /// when the manager says so.
    /// </summary>
    /// <exception cref="CcrManagerLostException">
    /// The connection to the manager was lost. The branch is rolled back.
    /// </exception>
    public void Add(IApplicationBranch branch)
    {
        ArgumentNullException.ThrowIfNull(branch);
        _owner.Add(this, branch);
    }

    /// <summary>Returns the first branch that was enlisted for a database, or null.</summary>
    public IApplicationBranch? Find(string database) => Work.Find(database);

    /// <summary>
    /// Returns the first branch for a database, or begins and enlists one. Concurrent callers get the same branch.
    /// </summary>
    /// <param name="database">The database.</param>
    /// <param name="begin">Begins a branch there; its result is enlisted.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="CcrRefusedException">The branch of this Server is prepared or finished.</exception>
    public async Task<IApplicationBranch> FindOrAddAsync(
        string database, Func<CancellationToken, Task<IApplicationBranch>> begin, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(begin);
        Task<IApplicationBranch>? opening;
        TaskCompletionSource<IApplicationBranch>? mine = null;
        lock (_opening)
        {
            if (!_opening.TryGetValue(database, out opening))
            {
                mine = new TaskCompletionSource<IApplicationBranch>(TaskCreationOptions.RunContinuationsAsynchronously);
                _opening.Add(database, opening = mine.Task);
            }
        }

        if (mine is null)
        {
            try
            {
                return await opening.WaitAsync(cancellation).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // Who began it has given up: that is not this caller's end.
                return await FindOrAddAsync(database, begin, cancellation).ConfigureAwait(false);
            }
        }

        try
        {
            IApplicationBranch branch = Find(database) ?? await BeginAsync(begin, cancellation).ConfigureAwait(false);
            mine.SetResult(branch);
            return branch;
        }
        catch (Exception e)
        {
            lock (_opening)
            {
                _opening.Remove(database);
            }

            mine.SetException(e);
            _ = mine.Task.Exception; // seen, also when nobody else waits
            throw;
        }
    }

    /// <summary>
    /// Prepares the enlisted database branches in parallel. A resource without changes of its own returns the result
    /// from its PrepareAsync.
    /// </summary>
    public ValueTask<BranchVote> PrepareAddedAsync(CancellationToken cancellation)
    {
        if (UnitOfWork.FindUnsaved(this) is { } unsaved)
        {
            Stop();
            return new(BranchVote.Refuse(unsaved));
        }

        return _held is null ? _owner.PrepareAddedAsync(this, cancellation) : PrepareWithHeldAsync(cancellation);
    }

    /// <summary>The .NET transactions of handlers, which end with this branch.</summary>
    internal ConcurrentQueue<HeldTransaction> Held => LazyInitializer.EnsureInitialized(ref _held, static () => new());

    /// <summary>The enlisted branches below this one.</summary>
    internal EnlistedWork Work { get; }

    /// <summary>Decides what a task may write after the branch has voted or ended.</summary>
    internal AttemptFence Fence { get; }

    internal CcrServerOptions ServerOptions => _owner.Options;

    internal ManagerSession? Session => _owner.Session;

    /// <summary>True once it has asked for a branch at another Server.</summary>
    internal bool HasCalled { get; private set; }

    /// <inheritdoc cref="Prepare.Offer"/>
    internal CallName? OfferedCall { get; set; }

    /// <summary>True if the Server's resource promises nothing itself, so that its vote needs no log.</summary>
    internal bool HasOnlyEnlistedWork { get; set; }

    /// <summary>Where this Server keeps the branch.</summary>
    internal BranchSlot Slot { get; set; } = null!;

    internal CommitCallbacks? Callbacks => Volatile.Read(ref _callbacks);

    /// <summary>See <see cref="BranchCallbacks"/>. The client supplies the log and the clock.</summary>
    internal void AfterCommit(CcrClient client, Func<Task> callback)
    {
        if (Slot.Stage != BranchStage.Begun)
        {
            throw new InvalidOperationException($"The branch {this} has ended: call AfterCommit during the request.");
        }

        LazyInitializer.EnsureInitialized(ref _callbacks, () => new CommitCallbacks(client, Action)).Add(callback);
    }

    /// <summary>Requests at work in the branch should end.</summary>
    internal void Stop()
    {
        Work.Shut();
        Fence.End(hasCommitted: false);
        if (Interlocked.CompareExchange(ref _stopped, StoppedBefore, null) is { } watched)
        {
            _ = watched.CancelAsync();
        }
    }

    /// <summary>The database's next use begins another branch. This one keeps its locks until the end.</summary>
    internal void Retire(IApplicationBranch branch)
    {
        lock (_opening)
        {
            _ = Work.TryRetire(branch) && _opening.Remove(branch.Database);
        }
    }

    internal int NextBelow() => Interlocked.Increment(ref _below);

    /// <summary>The libraries come first, because they may still write when they prepare.</summary>
    private async ValueTask<BranchVote> PrepareWithHeldAsync(CancellationToken cancellation)
    {
        while (Held.TryDequeue(out HeldTransaction? held))
        {
            if (await held.PrepareAsync().ConfigureAwait(false) is { } why)
            {
                Stop();
                return BranchVote.Refuse(why);
            }
        }

        return await _owner.PrepareAddedAsync(this, cancellation).ConfigureAwait(false);
    }

    private async Task<IApplicationBranch> BeginAsync(
        Func<CancellationToken, Task<IApplicationBranch>> begin, CancellationToken cancellation)
    {
        IApplicationBranch branch = await begin(cancellation).ConfigureAwait(false);
        try
        {
            Add(branch);
            return branch;
        }
        catch
        {
            await branch.RollbackAsync(CancellationToken.None).ConfigureAwait(false);
            throw;
        }
    }

    private static CancellationTokenSource CancelledSource()
    {
        CancellationTokenSource source = new();
        source.Cancel();
        return source;
    }

    private CancellationToken NewStopped()
    {
        CancellationTokenSource source = new();
        return (Interlocked.CompareExchange(ref _stopped, source, null) ?? source).Token;
    }

    /// <summary>"tokyo:3.42 branch tokyo:3.7".</summary>
    public override string ToString() => $"{Action} branch {Branch}";
}

/// <summary>What a branch asks of the Server that has it.</summary>
internal interface IBranchOwner
{
    CcrServerOptions Options { get; }

    ManagerSession? Session { get; }

    bool Refuse(BranchContext branch, Refusal refusal);

    Task<ServerPlace> TransOpenSubAsync(BranchContext branch, string server, CancellationToken cancellation);

    BranchId NewBranch(BranchContext branch);

    void Add(BranchContext branch, IApplicationBranch enlisted);

    ValueTask<BranchVote> PrepareAddedAsync(BranchContext branch, CancellationToken cancellation);
}
