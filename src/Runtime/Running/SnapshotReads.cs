using System.Runtime.CompilerServices;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr;

/// <summary>Runs the attempts of ReadAsync on the program's databases.</summary>
internal sealed class SnapshotReads : IAsyncDisposable
{
    /// <summary>
    /// Limits the readers that may queue for a pool ahead of writers. The end of a commit pause releases many readers
    /// at once.
    /// </summary>
    private const int OpeningMax = 4;

    private static readonly TimeSpan OpeningWait = TimeSpan.FromSeconds(5);

    private readonly ConditionalWeakTable<XaDatabase, SemaphoreSlim> _opening = [];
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
            IsOwn = slot => slot.Owner == setup.Recovery.SessionTag
                || parts.Manager?.Runner.Store?.Seen.Any(own => own.Identity.Node.Value == slot.Node) == true,
            NeverDecidesAsync = async (name, cancel) => NeverDecides(name) || (setup.Recovery.Tenants is { } tenants
                && await tenants.FindAsync(name, cancel).ConfigureAwait(false) is not null),
        });
    }

    public SnapshotQueue Queue { get; }

    /// <summary>Runs one attempt. The caller runs this method as the work of a RunAsync at RepeatableRead.</summary>
    public async Task RunAsync(
        CcrRuntime ccr, XaDatabase[] databases, Func<CancellationToken, Task> work, bool needsQuiet,
        CancellationToken cancel)
    {
        RequireLockableDecisions(databases);
        List<ReadSession> sessions = [];
        foreach (XaDatabase database in databases)
        {
            DatabaseDefinition definition = await DefinitionOfAsync(database, cancel).ConfigureAwait(false);
            sessions.Add(new(ccr, database, definition, _setup.Recovery.Kinds.Find(definition.Kind)!.Snapshots!));
        }

        await Queue.TakeAsync(ReaderOf(sessions, cancel) with { NeedsQuiet = needsQuiet }, cancel)
            .ConfigureAwait(false);
        _parts.Transactions.FindAction(TransactionContext.Locate().Scope!)!.Seal(
            $"ReadAsync has a snapshot of only {string.Join(", ", databases.Select(one => one.Name))}. Name each "
            + "database in its call. Call services outside it.");
        try
        {
            await work(cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            // The work may have failed because a table seemed empty.
            await Task.WhenAll(sessions.Select(one => one.ThrowIfRewrittenAsync(e, cancel))).ConfigureAwait(false);
            throw;
        }

        await Task.WhenAll(sessions.Select(one => one.CheckAsync(cancel))).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => Queue.DisposeAsync();

    private static async Task OpenAsync(List<ReadSession> sessions, CancellationToken cancel)
    {
        foreach (ReadSession session in sessions)
        {
            await session.OpenAsync(cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Readers that need a connection during the pause leave half of each pool to the writers.</summary>
    private SnapshotReader ReaderOf(List<ReadSession> sessions, CancellationToken cancel)
    {
        List<ReadSession> inPause = sessions.FindAll(one => !one.Imports), later = sessions.FindAll(one => one.Imports);
        return new([.. sessions.Select(one => one.Definition)])
        {
            AtOnce = inPause.Min(one => (int?)Math.Max(1, one.Database.ReadPool.Driver.Size / 2)) ?? int.MaxValue,
            Open = inPause is [] ? null : () => OpenAsync(inPause, cancel),
            Take = inPause is [] ? null : () => Task.WhenAll(inPause.Select(one => one.TakeAsync(null, cancel))),
            OpenOthers = () =>
                sessions.Exists(one => one.IsOpen) ? OpenAsync(later, cancel) : OpenInTurnAsync(later, cancel),
            Import = exported => Task.WhenAll(sessions.Zip(exported).Where(one => one.First.Imports)
                .Select(one => one.First.TakeAsync(one.Second, cancel))),
        };
    }

    /// <summary>
    /// Opens connections within the limit of queued readers. Only a reader that holds no connection waits here, because
    /// the pools could not detect that deadlock.
    /// </summary>
    private async Task OpenInTurnAsync(List<ReadSession> sessions, CancellationToken cancel)
    {
        SemaphoreSlim turns = _opening.GetValue(sessions[0].Database, static _ => new(OpeningMax));
        using Deadline timeout = new(OpeningWait, _setup.Time, cancel);
        Task waiting = turns.WaitAsync(timeout.Token);
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using SemaphoreLease turn = new(waiting.IsCompletedSuccessfully ? turns : null);
        await OpenAsync(sessions, cancel).ConfigureAwait(false);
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
