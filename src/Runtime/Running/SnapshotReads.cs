using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr;

/// <summary>Runs the attempts of ReadAsync on the program's databases.</summary>
internal sealed class SnapshotReads : IAsyncDisposable
{
    private readonly CcrSetup _setup;
    private readonly RunningParts _parts;

    public SnapshotReads(CcrSetup setup, RunningParts parts)
    {
        (_setup, _parts) = (setup, parts);
        DatabaseCatalog catalog = setup.Recovery.Catalog;
        string session = DatabaseDrivers.SessionNameOf("snapshot", setup.Recovery.SessionTag);
        Queue = new SnapshotQueue(new SnapshotSetup(
            setup.Recovery.Kinds, setup.Time, () => catalog.Definitions.Where(one => !NeverDecides(one.Name)),
            (database, cancel) => catalog.Drivers.ConnectAsync(database, session, null, cancel))
        {
            Tag = setup.Recovery.SessionTag ?? "",
            IsOwn = slot => parts.Manager?.Runner.Store?.Seen.Any(own => own.Identity.Node.Value == slot.Node) == true,
            NeverDecidesAsync = async (name, cancel) => NeverDecides(name) || (setup.Recovery.Tenants is { } tenants
                && await tenants.FindAsync(name, cancel).ConfigureAwait(false) is not null),
        });
    }

    public SnapshotQueue Queue { get; }

    /// <summary>Is the work of a RunAsync at RepeatableRead.</summary>
    public async Task RunAsync(
        CcrRuntime ccr, XaDatabase[] databases, Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        RequireLockableDecisions(databases);
        List<(DatabaseDefinition Definition, XaConnection Connection)> sessions = [];
        foreach (XaDatabase database in databases)
        {
            sessions.Add((
                await DefinitionOfAsync(database, cancel).ConfigureAwait(false),
                await ccr.OpenAsync(database.Name, BranchMode.ReadOnly, cancel).ConfigureAwait(false)));
        }

        _parts.Transactions.FindAction(TransactionContext.Scope!)!.Seal(
            $"ReadAsync has a snapshot of only {string.Join(", ", databases.Select(one => one.Name))}. Name each "
            + "database in its call. Call services outside it.");
        await Queue.TakeAsync(
            [.. sessions.Select(one => one.Definition)],
            () => Task.WhenAll(sessions.Select(one => Sql.ExecuteAsync(
                one.Connection, _setup.Recovery.Kinds.Find(one.Definition.Kind)!.Snapshots!.TakeSnapshot, cancel))),
            cancel).ConfigureAwait(false);
        await work(cancel).ConfigureAwait(false);
        await Task.WhenAll(sessions.Select(one => RequireSnapshotAsync(one.Definition.Name, one.Connection, cancel)))
            .ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => Queue.DisposeAsync();

    private static async Task RequireSnapshotAsync(string database, XaConnection connection, CancellationToken cancel)
    {
        try
        {
            await Sql.ExecuteAsync(connection, SnapshotSql.CheckSnapshot, cancel).ConfigureAwait(false);
        }
        catch (DbException e) when (e.SqlState is "25P01" or "3B001" or "42000") // there is no such savepoint
        {
            throw new InvalidOperationException(
                $"The work of ReadAsync has ended its transaction in {database}, and with it the snapshot. Remove "
                + "COMMIT and ROLLBACK from its SQL.", e);
        }
    }

    private bool NeverDecides(string name) =>
        _setup.Recovery.IsTenant(name) || _setup.Databases.GetValueOrDefault(name) is { IsReadOnly: true };

    private void RequireLockableDecisions(XaDatabase[] read)
    {
        if (_setup.Databases.Values.Where(one => !one.IsReadOnly).Concat(read)
            .FirstOrDefault(one => one.TwoPhase is null) is { } local)
        {
            throw SnapshotRequest.Impossible(
                $"{local.Name} is a one-phase {local.Engine.Product} database, whose commits Ccr cannot pause.");
        }

        if (_parts.Manager is { IsChosen: false })
        {
            throw SnapshotRequest.NotNow("The log store is not known yet, because a database does not answer.");
        }

        if (_parts.Manager?.Database is null)
        {
            throw SnapshotRequest.Impossible(
                "The log is in a directory, in etcd or at a node, where Ccr cannot pause commits. "
                + "Keep it in a database.");
        }
    }

    private async Task<DatabaseDefinition> DefinitionOfAsync(XaDatabase database, CancellationToken cancel) =>
        !database.IsTenant ? _setup.Recovery.Catalog.Configured.Single(one => one.Name == database.Name)
        : (await _setup.Recovery.Tenants!.FindAsync(database.Name, cancel).ConfigureAwait(false))?.Definition
            ?? throw SnapshotRequest.Impossible($"The callback for tenants no longer knows {database.Name}.");
}
