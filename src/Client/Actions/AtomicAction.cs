using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// A distributed transaction. Begin it with <see cref="CcrClient.BeginAsync(CancellationToken)"/>, and commit it with
/// <see cref="CommitAsync"/>. If it is disposed of before that, it is rolled back.
/// </summary>
public sealed class AtomicAction : IAsyncDisposable
{
    private readonly SingleFlight _opening;
    private long _branches;
    private string? _whySealed;

    internal AtomicAction(
        CcrClient client, ManagerSession session, AtomicActionId id, LeaseBlock? lease = null, TimeSpan? timeout = null)
    {
        Client = client;
        Id = id;
        State = new ActionState(id);
        AtManager = new ActionAtManager(this, session, lease, timeout);
        Enlisted = new EnlistedBranches(AtManager.Enlisted);
        _opening = new SingleFlight(State.Lock, sharesFailure: true);
    }

    /// <summary>The client that began the transaction.</summary>
    public CcrClient Client { get; }

    /// <summary>The transaction ID. It is the same at every node and in every log.</summary>
    public AtomicActionId Id { get; }

    /// <summary>The manager that may finish the transaction's branches. A prepared branch records it.</summary>
    public ManagerIdentity Manager => AtManager.Session.Identity;

    /// <summary>The locations of the transaction's Servers. Only resource libraries need them.</summary>
    internal IReadOnlyDictionary<string, ServerPlace> Places => AtServers.Places;

    /// <summary>Why the transaction is rolled back or rollback-only. Null while it can still commit.</summary>
    public Refusal? RolledBackBecause => State.RolledBackBecause;

    /// <summary>The default isolation level of the transaction's database branches.</summary>
    public System.Data.IsolationLevel Isolation { get; set; } = System.Data.IsolationLevel.Unspecified;

    /// <summary>True if it belongs to a TransactionScope, which Ccr cannot retry.</summary>
    internal bool IsOfScope { get; set; }

    /// <summary>A statement has met a serialization failure or a deadlock.</summary>
    internal bool HadConflict { get; set; }

    /// <summary>It was chosen to end a deadlock across databases.</summary>
    internal bool IsVictim { get; set; }

    /// <summary>Its age for deadlocks across services, in UTC ticks. It is 0 until a Server takes part.</summary>
    internal long BeganWithServers { get; set; }

    internal ActionState State { get; }

    internal TransactionContext.Root Context => field ??= new(this);

    internal ActionAtManager AtManager { get; }

    internal ActionAtServers AtServers
    {
        get
        {
            lock (State.Lock)
            {
                return field ??= new ActionAtServers(this);
            }
        }
    }

    internal EnlistedBranches Enlisted { get; }

    /// <summary>Set, under the lock, by the first branch whose database wants a database to decide.</summary>
    internal IDeciderChoice? Choice { get; set; }

    /// <summary>Set, under the lock, when a database that cannot prepare is opened for writing.</summary>
    internal IOnePhaseChoice? OnePhase { get; set; }

    /// <summary>What rules such a database out.</summary>
    internal LogUse? LogUse { get; private set; }

    /// <summary>Null until <see cref="AfterCommit(Func{Task})"/> is called.</summary>
    internal CommitCallbacks? Callbacks { get; private set; }

    internal Refusal Asked => new(RefusalCode.Asked, $"The rollback of {Id} was requested.");

    /// <summary>Returns the location of one of the transaction's Servers.</summary>
    /// <exception cref="InvalidOperationException">That Server does not take part.</exception>
    public ServerPlace PlaceOf(string server) => AtServers.Find(server) ?? throw new InvalidOperationException(
        $"The transaction {Id} has no branch at '{server}': name it in TransOpenAsync or TransOpenSubAsync.");

    /// <summary>Adds a Server to the transaction.</summary>
    /// <exception cref="CcrRefusedException">The Server could not begin its branch.</exception>
    /// <exception cref="CcrManagerLostException">
    /// The connection to the manager was lost. The transaction is rolled back.
    /// </exception>
    public Task<ServerPlace> TransOpenSubAsync(string server, CancellationToken cancellation = default) =>
        AtServers.ExtendAsync(server, cancellation);

    /// <summary>Adds a Server to the transaction if necessary, and returns the context for requests to it.</summary>
    /// <exception cref="CcrRefusedException">The Server could not begin its branch.</exception>
    /// <exception cref="CcrManagerLostException">
    /// The connection to the manager was lost. The transaction is rolled back.
    /// </exception>
    public Task<RequestContext> RequestContextAsync(string server, CancellationToken cancellation = default) =>
        AtServers.ContextAsync(server, cancellation);

    /// <summary>
    /// Records that a request to a Server is in progress. The transaction cannot commit until it completes.
    /// </summary>
    /// <exception cref="CcrRefusedException">The transaction is rolled back or rollback-only.</exception>
    /// <exception cref="InvalidOperationException">The transaction has ended.</exception>
    public ActionRequest BeginRequest()
    {
        Savepoint.NoteRequest(Id);
        State.BeginRequest();
        return new ActionRequest(this);
    }

    /// <summary>Creates the ID for a branch that the application will enlist.</summary>
    public BranchId NewBranch() => new(
        AeTitle.Of(Manager.Node), Suffix.OfInteger(Interlocked.Increment(ref _branches)));

    /// <summary>
    /// Enlists a branch that the application uses directly. The transaction commits it or rolls it back.
    /// </summary>
    /// <exception cref="CcrRefusedException">The transaction is rolled back or rollback-only.</exception>
    /// <exception cref="InvalidOperationException">The transaction has ended.</exception>
    public void Add(IApplicationBranch branch)
    {
        ArgumentNullException.ThrowIfNull(branch);
        lock (State.Lock)
        {
            State.ThrowUnlessOpen();
            if (Enlisted.All.Count >= Limits.BranchesPerActionMax)
            {
                throw new InvalidOperationException($"{Id} has {Limits.BranchesPerActionMax} branches, which is the "
                    + "limit.");
            }

            ThrowIfSealed();
            OnePhase?.Admit(branch);
            Enlisted.Add(branch);
            State.Telemetry?.Steps?.Follow(branch);
        }
    }

    /// <summary>Returns the first branch that was enlisted for a database, or null.</summary>
    public IApplicationBranch? Find(string database)
    {
        lock (State.Lock)
        {
            return Enlisted.Find(database);
        }
    }

    /// <summary>
    /// Returns the first branch for a database, or begins and enlists one. Concurrent callers get the same branch.
    /// </summary>
    /// <param name="database">The database.</param>
    /// <param name="begin">Begins a branch there; its result is enlisted.</param>
    /// <param name="cancellation">Cancels this caller's wait.</param>
    /// <exception cref="CcrRefusedException">The transaction is rolled back or rollback-only.</exception>
    /// <exception cref="InvalidOperationException">The transaction has ended.</exception>
    public ValueTask<IApplicationBranch> FindOrAddAsync(
        string database, Func<CancellationToken, ValueTask<IApplicationBranch>> begin, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(begin);
        return FindOrAddAsync(new BranchOpening.ByCallback(this, database, begin), cancellation);
    }

    /// <summary>
    /// Reports the enlisted branches to the manager, without waiting. The commit does this automatically. Call it only
    /// if other code prepares a branch before the commit.
    /// </summary>
    /// <exception cref="CcrManagerLostException">The log store was down when the transaction began.</exception>
    public void EnlistBranches()
    {
        ExcludeOnePhase(new("EnlistBranches", "That call leaves the decision to the manager's log. Remove it."));
        AtManager.RequireLog();
        lock (State.Lock)
        {
            if (Enlisted.All.Count > 0 && !AtManager.Session.IsLost)
            {
                Enlisted.ThrowIfOverLimit();
                AtManager.StartTelling();
                Enlisted.Enlist(AtManager.TimeoutLeftMs);
            }
        }
    }

    /// <summary>
    /// Runs the callback once the transaction has committed in every database, and before the commit returns. It never
    /// runs after a rollback or an unknown outcome, and a crash skips it. An exception is only logged.
    /// </summary>
    /// <exception cref="CcrRefusedException">The transaction is rolled back or rollback-only.</exception>
    /// <exception cref="InvalidOperationException">The transaction has ended.</exception>
    public void AfterCommit(Func<Task> callback)
    {
        ArgumentNullException.ThrowIfNull(callback);
        lock (State.Lock)
        {
            State.ThrowUnlessOpen();
            (Callbacks ??= new CommitCallbacks(Client, Id)).Add(callback);
        }
    }

    /// <inheritdoc cref="AfterCommit(Func{Task})"/>
    public void AfterCommit(Action callback) => AfterCommit(CommitCallbacks.Of(callback));

    /// <summary>
    /// Commits the transaction, and returns the outcome. Unlike <see cref="CommitAsync"/>, it does not throw after a
    /// rollback. If the connection is lost, it reconnects and queries the outcome.
    /// </summary>
    /// <param name="answer">
    /// When to return: after every branch has committed, or as soon as the decision is durable.
    /// </param>
    /// <param name="cancellation">Cancels the wait, but not the commit. The outcome is then unknown.</param>
    /// <exception cref="InvalidOperationException">Requests are in progress, or the transaction has ended.</exception>
    /// <exception cref="CcrRefusedException">
    /// The manager rejected the request. The transaction is still open.
    /// </exception>
    /// <exception cref="CcrOutcomeUnknownException">The transaction is in doubt: it may have committed.</exception>
    public Task<CcrOutcome> TransCloseAsync(
        CloseAnswer answer = CloseAnswer.Done, CancellationToken cancellation = default)
    {
        AtManager.AcceptsVisible = false;
        return CloseWithCallbacksAsync(answer, cancellation);
    }

    /// <summary>Commits the transaction, and throws unless it has committed.</summary>
    /// <param name="cancellationToken">Cancels the wait, but not a commit that was already requested.</param>
    /// <returns>The outcome, which is always a commit.</returns>
    /// <exception cref="CcrDamageException">It has committed, but not in every branch. Do not repeat it.</exception>
    /// <exception cref="CcrRolledBackException">The transaction was rolled back instead.</exception>
    /// <exception cref="CcrOutcomeUnknownException">
    /// The transaction is in doubt: it may have committed. Do not repeat the work.
    /// </exception>
    /// <exception cref="CcrRefusedException">
    /// The manager rejected the request. The transaction is still open.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The token was cancelled before the call. The transaction is still open.
    /// </exception>
    /// <exception cref="InvalidOperationException">Requests are in progress, or the transaction has ended.</exception>
    public async Task<CcrOutcome> CommitAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return (await CloseWithCallbacksAsync(CloseAnswer.Done, cancellationToken).ConfigureAwait(false))
            .EnsureCommitted(this);
    }

    /// <summary>Rolls the transaction back. A second call has no effect.</summary>
    /// <exception cref="InvalidOperationException">The commit was already requested.</exception>
    public async Task<CcrOutcome> RollbackAsync(CancellationToken cancellation = default) =>
        State.StartRollback() ?? await new ActionEnd(this).UndoAsync(cancellation).ConfigureAwait(false);

    /// <summary>Rolls the transaction back, unless a commit or a rollback was requested.</summary>
    public async ValueTask DisposeAsync()
    {
        if (State.TryGiveUp())
        {
            await new ActionEnd(this).UndoAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    internal ValueTask<IApplicationBranch> FindOrAddAsync(BranchOpening opening, CancellationToken cancellation) =>
        _opening.GetAsync(opening, cancellation);

    /// <exception cref="CcrRefusedException">The transaction already has a one-phase database.</exception>
    internal void ExcludeOnePhase(LogUse use)
    {
        lock (State.Lock)
        {
            ThrowIfSealed();
            LogUse = OnePhase is null ? use : throw OnePhase.Reject(use);
        }
    }

    /// <summary>Rejects any further database or service, with this error message.</summary>
    internal void Seal(string why)
    {
        lock (State.Lock)
        {
            _whySealed = why;
        }
    }

    /// <inheritdoc cref="ISessionBranch.NoteError"/>
    internal void NoteError(Exception error)
    {
        lock (State.Lock)
        {
            for (int i = 0; State.IsOpen && i < Enlisted.All.Count; i++)
            {
                (Enlisted.All[i] as ISessionBranch)?.NoteError(error);
            }
        }
    }

    /// <inheritdoc cref="EndAlone.TryBlocking"/>
    internal CcrOutcome? TryCloseAlone() => new ActionEnd(this).TryBlocking();

    /// <summary>Commits, but leaves the callbacks to the caller. They need the confirmation of all branches.</summary>
    internal Task<CcrOutcome> CloseAsync(CloseAnswer answer, CancellationToken cancellation = default) =>
        new ActionEnd(this).CloseAsync(Callbacks is null ? answer : CloseAnswer.Done, cancellation);

    private void ThrowIfSealed()
    {
        if (_whySealed is not null)
        {
            throw new InvalidOperationException(_whySealed);
        }
    }

    private Task<CcrOutcome> CloseWithCallbacksAsync(CloseAnswer answer, CancellationToken cancellation) =>
        State.CloseRuns() is { } running ? CloseAfterAsync(running, answer, cancellation)
        : CloseNowAsync(answer, cancellation);

    private Task<CcrOutcome> CloseNowAsync(CloseAnswer answer, CancellationToken cancellation) =>
        UnitOfWork.FindUnsaved(this) is { } unsaved ? CloseUnlessWrittenAsync(unsaved, answer, cancellation)
        : Callbacks is null ? CloseAsync(answer, cancellation)
        : CloseAndCallBackAsync(Callbacks, cancellation);

    private async Task<CcrOutcome> CloseUnlessWrittenAsync(
        Refusal unsaved, CloseAnswer answer, CancellationToken cancellation)
    {
        if (await Context.HasWrittenAsync().ConfigureAwait(false))
        {
            State.CanOnlyRollBack(unsaved);
        }

        return await CloseNowAsync(answer, cancellation).ConfigureAwait(false);
    }

    private async Task<CcrOutcome> CloseAfterAsync(
        JoinedRuns running, CloseAnswer answer, CancellationToken cancellation)
    {
        if (await running.WaitAsync(Client.Time, CancellationToken.None).ConfigureAwait(false) is { } why)
        {
            State.CanOnlyRollBack(new Refusal(RefusalCode.WrongState, why));
        }

        return await CloseNowAsync(answer, cancellation).ConfigureAwait(false);
    }

    private async Task<CcrOutcome> CloseAndCallBackAsync(CommitCallbacks callbacks, CancellationToken cancellation)
    {
        IApplicationBranch[] branches = [.. Enlisted.All];
        CcrOutcome outcome = await CloseAsync(CloseAnswer.Done, cancellation).ConfigureAwait(false);
        callbacks.Branches = branches;
        await callbacks.RunAsync(this, outcome).ConfigureAwait(false);
        return outcome;
    }
}
