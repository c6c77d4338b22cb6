using Ccr.CcrManager;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Stops a manager whose databases show that its log has had another owner (SEM-6).</summary>
/// <param name="manager">Null where no manager runs.</param>
internal class LogGuard(ManagerSurroundings? manager) : IAsyncDisposable
{
    /// <summary>True once this guard has stopped the manager permanently.</summary>
    public virtual bool HasFoundCopy => false;

    /// <inheritdoc cref="ILogHome.Owners"/>
    public IEnumerable<ManagerIdentity> OtherOwners => manager?.Home.Owners ?? [];

    /// <summary>Checks all databases that can be reached. No transaction of this start may have begun.</summary>
    public virtual Task StartAsync(IReadOnlyList<DatabaseDefinition> all, CancellationToken cancel) =>
        Task.CompletedTask;

    /// <summary>
    /// Guards the server of <paramref name="definition"/> instead of the server that this name had before. Null only
    /// removes the old guard.
    /// </summary>
    public virtual Task ReplaceAsync(string name, DatabaseDefinition? definition) => Task.CompletedTask;

    /// <summary>
    /// Call it before a database is used. If the database was down until now, its server is checked first.
    /// </summary>
    public virtual Task EnsureAsync(string name) => Task.CompletedTask;

    /// <summary>Checks the result of a scan, before the manager acts on it.</summary>
    public virtual Task InspectAsync(string name, IReadOnlyList<PreparedBranch> shown, CancellationToken cancel)
    {
        if (shown.FirstOrDefault(one => one.MayBeEnded && IsOfOtherOwner(one)) is { } branch)
        {
            manager!.Home.SawOtherOwner(Printable.Of(branch.NativeName));
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc cref="ILogHome.ConfirmOwnerAsync"/>
    public Task ConfirmOwnerAsync(CancellationToken cancel) =>
        manager?.Home.ConfirmOwnerAsync(cancel) ?? Task.CompletedTask;

    /// <summary>Stops the manager, because a database has evidence of a copy of the log's directory.</summary>
    public virtual void Stop(string database, string why)
    {
    }

    public virtual ValueTask DisposeAsync() => default;

    protected bool IsOfOtherOwner(PreparedBranch one) => manager is { Identity: var self, Log: { } log }
        && StoreBranches.EpochOf(one, self.Log) is { } epoch && (epoch > self.Epoch
            || (epoch == self.Epoch && log.NeverGave(one.Managed?.Action ?? one.Assisted!.Value.ActionAt(self.Node))));
}
