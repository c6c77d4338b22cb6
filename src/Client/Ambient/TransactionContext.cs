using System.Collections.Concurrent;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// The transaction that the running code works in. A <see cref="Root"/> was begun in this process. A
/// <see cref="Subordinate"/> is a service's branch of its caller's transaction.
/// </summary>
internal closed partial class TransactionContext
{
    /// <summary>The same object for all code and all requests in this transaction.</summary>
    public abstract object Identity { get; }

    public abstract AtomicActionId Id { get; }

    /// <summary>The name of the application in this process.</summary>
    public abstract string Application { get; }

    /// <summary>The log for warnings about the application's code.</summary>
    public abstract LineLog Lines { get; }

    /// <inheritdoc cref="ActionState.Effect"/>
    public abstract OutsideEffect Effect { get; }

    /// <summary>This process's branch in a database, or null.</summary>
    public abstract IApplicationBranch? Find(string database);

    public abstract IApplicationBranch[] ListBranches();

    /// <summary>
    /// Makes the commit wait for a call of RunAsync, until the result is disposed of. Returns null if the call comes
    /// too late, and so needs a transaction of its own.
    /// </summary>
    public abstract IDisposable? TryJoin(Delegate work);

    /// <summary>Makes the whole transaction rollback-only.</summary>
    /// <param name="why">The reason that the root gets.</param>
    /// <param name="error">The error behind the reason. It decides whether the root may retry.</param>
    public abstract void ForbidCommit(Refusal why, Exception? error = null);

    /// <summary>Registers a callback for the commit. The client supplies the log and the clock.</summary>
    public abstract void AfterCommit(CcrClient client, Func<Task> callback);

    /// <inheritdoc cref="ISessionBranch.HasWrittenAsync"/>
    private async ValueTask<bool> HasWrittenInBranchesAsync(Subordinate? request, bool isOutsideRun)
    {
        foreach (IApplicationBranch one in ListBranches())
        {
            if (one is ISessionBranch session
                ? await session.HasWrittenAsync(request, isOutsideRun).ConfigureAwait(false)
                : !isOutsideRun)
            {
                return true;
            }
        }

        return false;
    }

    internal sealed class Root(AtomicAction action) : TransactionContext
    {
        public AtomicAction Action => action;

        public override object Identity => action;

        public override AtomicActionId Id => action.Id;

        public override string Application => action.Client.Application;

        public override LineLog Lines => action.Client.Lines;

        public override OutsideEffect Effect => action.State.Effect;

        public override IApplicationBranch? Find(string database) => action.Find(database);

        public override IApplicationBranch[] ListBranches()
        {
            lock (action.State.Lock)
            {
                return [.. action.Enlisted.All];
            }
        }

        /// <summary>A call in a transaction that has rolled back joins it, and so gets its error.</summary>
        public override IDisposable? TryJoin(Delegate work) =>
            action.State.Runs.TryAdd(work) ?? (action.RolledBackBecause is null ? null : new JoinedRuns().TryAdd(work));

        /// <summary>False if the transaction has only read in its databases, and has called no Server.</summary>
        public ValueTask<bool> HasWrittenAsync() =>
            action.AtManager.HasServers ? new(true) : HasWrittenInBranchesAsync(request: null, isOutsideRun: false);

        public override void ForbidCommit(Refusal why, Exception? error = null) => action.State.CanOnlyRollBack(why);

        public override void AfterCommit(CcrClient client, Func<Task> callback) => action.AfterCommit(callback);
    }

    /// <summary>Each request has its own instance.</summary>
    internal sealed class Subordinate(BranchContext branch) : TransactionContext
    {
        private int _users = 1;
        private bool _hasEnded;

        public BranchContext Branch => branch;

        /// <summary>True once the handler has returned.</summary>
        public bool HasEnded => Volatile.Read(ref _hasEnded);

        /// <summary>True while the request runs, or a RunAsync that has joined it.</summary>
        public bool IsRunning => Volatile.Read(ref _users) > 0;

        /// <summary>True if the tasks that the request has left behind are no longer in its transaction.</summary>
        public bool IsOver => !IsRunning && branch.Slot.IsClosed;

        /// <summary>False if the request has never accessed its transaction, and so has done no work in it.</summary>
        public bool IsUsed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        /// <summary>True if the request was routed to an endpoint. All other code is then middleware.</summary>
        public bool HasEndpoint { get; set; }

        /// <summary>True once the request has work in the transaction that is not in one of its databases.</summary>
        public bool HasOtherWork { get; set; }

        /// <summary>True once the request has called RunAsync.</summary>
        public bool HasRun { get; private set; }

        /// <summary>True once a service has accepted a write that the request has sent outside RunAsync.</summary>
        public bool HasCalledOutsideRun { get; set; }

        /// <summary>The classes of the DbContexts in which the endpoint has begun to track an entity.</summary>
        public ConcurrentDictionary<string, bool> Contexts =>
            LazyInitializer.EnsureInitialized(ref field, static () => new(concurrencyLevel: 1, capacity: 1));

        public override object Identity => branch;

        public override AtomicActionId Id => branch.Action;

        public override string Application => $"{branch.ServerOptions.Name}";

        public override LineLog Lines => branch.ServerOptions.Warnings;

        public override OutsideEffect Effect => branch.Effect;

        public override IApplicationBranch? Find(string database) => branch.Find(database);

        public override IApplicationBranch[] ListBranches() => branch.Work.ListBranches();

        /// <summary>A call in a running request always joins. After a rollback, it gets the branch's error.</summary>
        public override IDisposable? TryJoin(Delegate work)
        {
            if (!branch.Slot.TryJoin(work, evenIfClosed: IsRunning))
            {
                return null;
            }

            Interlocked.Increment(ref _users);
            HasRun = true;
            return new Run(this, work);
        }

        /// <summary>False if this request has left nothing that a commit would make lasting.</summary>
        public ValueTask<bool> HasWrittenAsync() =>
            HasOtherWork ? new(true) : HasWrittenInBranchesAsync(this, isOutsideRun: false);

        /// <summary>The same, but it leaves out the work of RunAsync, which is whole if it has returned.</summary>
        public ValueTask<bool> HasWrittenOutsideRunAsync() =>
            HasCalledOutsideRun ? new(true) : HasWrittenInBranchesAsync(this, isOutsideRun: true);

        /// <summary>Called at the end of the request.</summary>
        public void End()
        {
            if (!Interlocked.Exchange(ref _hasEnded, true))
            {
                Interlocked.Decrement(ref _users);
            }
        }

        public override void ForbidCommit(Refusal why, Exception? error = null)
        {
            if (error is not null)
            {
                branch.NoteError(error);
            }

            branch.Refuse(why);
        }

        public override void AfterCommit(CcrClient client, Func<Task> callback)
        {
            branch.AfterCommit(client, callback);
            HasOtherWork = true;
        }

        private sealed class Run(Subordinate request, Delegate work) : IDisposable
        {
            public void Dispose()
            {
                Interlocked.Decrement(ref request._users);
                request.Branch.Slot.Leave(work);
            }
        }
    }
}
