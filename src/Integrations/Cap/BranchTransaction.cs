using System.Data;
using System.Data.Common;
using DotNetCore.CAP;
using DotNetCore.CAP.Transport;

namespace Ccr.Messaging;

/// <summary>A branch of a Ccr transaction, as CAP sees it. Its commit only dispatches the stored messages.</summary>
internal sealed class BranchTransaction(IDispatcher dispatcher) : CapTransactionBase(dispatcher)
{
    public void Use(DbConnection branch) => DbTransaction = new Handle(branch);

    public override void Commit() => Flush();

    public override Task CommitAsync(CancellationToken cancellationToken = default) => FlushAsync();

    public override void Rollback() => throw EndedByCcr();

    public override Task RollbackAsync(CancellationToken cancellationToken = default) => throw EndedByCcr();

    private static NotSupportedException EndedByCcr() => new("Only the Ccr transaction ends this branch.");

    /// <summary>CAP's storages find their connection through a DbTransaction.</summary>
    private sealed class Handle(DbConnection branch) : DbTransaction
    {
        public override IsolationLevel IsolationLevel => IsolationLevel.Unspecified;

        protected override DbConnection DbConnection => branch;

        public override void Commit() => throw EndedByCcr();

        public override void Rollback() => throw EndedByCcr();
    }
}
