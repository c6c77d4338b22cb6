using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Decisions in a table of a database.</summary>
/// <param name="database">The database.</param>
/// <param name="store">The table.</param>
/// <param name="own">The name of recovery's sessions.</param>
internal sealed class SqlDecisions(SqlDatabase database, IDecisionStore store, string own) : IDecisions
{
    public bool DecidesAssisted => database.Kind.Dialect.CanDecide;

    public Task<ulong> IdAsync(string name, CancellationToken cancel) =>
        database.UseAsync(c => store.IdentityAsync(c, name, cancel), cancel);

    public Task<IReadOnlyList<ulong>> RecordedIdsAsync(string name, CancellationToken cancel) =>
        database.UseAsync(c => store.RecordedIdentitiesAsync(c, name, cancel), cancel);

    public Task<bool> CommitsAsync(Guid action, CancellationToken cancel) =>
        database.UseAsync(c => database.Standbys.ConfirmAsync(c, store.SettleAsync(c, action, cancel), cancel), cancel);

    public Task<string?> ClockAsync(CancellationToken cancel) =>
        database.UseAsync(c => store.ClockAsync(c, cancel), cancel);

    public Task<int> SweepAsync(ulong logHash, string before, IEnumerable<Guid> prepared, CancellationToken cancel) =>
        database.UseAsync(c => store.SweepAsync(c, logHash, before, prepared, own, cancel), cancel);
}
