using System.Data;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// The transaction that the running code works in. A <see cref="Root"/> was begun in this process. A
/// <see cref="Subordinate"/> is a service's branch of its caller's transaction.
/// </summary>
internal abstract partial class TransactionContext
{
    /// <summary>The same object for all code and all requests in this transaction.</summary>
    public abstract object Identity { get; }

    public abstract AtomicActionId Id { get; }

    /// <summary>The isolation level that all databases of the transaction are known to have.</summary>
    public abstract IsolationLevel Isolation { get; }

    /// <summary>The log for warnings about the application's code.</summary>
    public abstract LineLog Lines { get; }

    /// <summary>This process's branch in a database, or null.</summary>
    public abstract IApplicationBranch? Find(string database);

    public abstract IApplicationBranch[] ListBranches();

    /// <summary>Makes the whole transaction rollback-only.</summary>
    /// <param name="why">The reason that the root gets.</param>
    /// <param name="error">The error behind the reason. It decides whether the root may retry.</param>
    public abstract void ForbidCommit(Refusal why, Exception? error = null);

    /// <summary>Registers a callback for the commit. The client supplies the log and the clock.</summary>
    public abstract void AfterCommit(CcrClient client, Func<Task> callback);

    internal sealed class Root(AtomicAction action) : TransactionContext
    {
        public AtomicAction Action => action;

        public override object Identity => action;

        public override AtomicActionId Id => action.Id;

        public override IsolationLevel Isolation => action.Isolation;

        public override LineLog Lines => action.Client.Lines;

        public override IApplicationBranch? Find(string database) => action.Find(database);

        public override IApplicationBranch[] ListBranches()
        {
            lock (action.State.Lock)
            {
                return [.. action.Enlisted.All];
            }
        }

        public override void ForbidCommit(Refusal why, Exception? error = null) => action.State.CanOnlyRollBack(why);

        public override void AfterCommit(CcrClient client, Func<Task> callback) => action.AfterCommit(callback);
    }

    /// <summary>Each request has its own instance.</summary>
    internal sealed class Subordinate(BranchContext branch) : TransactionContext
    {
        public BranchContext Branch => branch;

        /// <summary>False if the request has never accessed its transaction, and so has done no work in it.</summary>
        public bool IsUsed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        public override object Identity => branch;

        public override AtomicActionId Id => branch.Action;

        public override IsolationLevel Isolation => IsolationLevel.Unspecified;

        public override LineLog Lines => branch.ServerOptions.Warnings;

        public override IApplicationBranch? Find(string database) => branch.Find(database);

        public override IApplicationBranch[] ListBranches() => branch.Work.ListBranches();

        public override void ForbidCommit(Refusal why, Exception? error = null)
        {
            if (error is not null)
            {
                branch.NoteError(error);
            }

            branch.Refuse(why);
        }

        public override void AfterCommit(CcrClient client, Func<Task> callback) => branch.AfterCommit(client, callback);
    }
}
