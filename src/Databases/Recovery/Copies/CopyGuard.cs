using System.Data.Common;
using Ccr.CcrManager;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Stops a manager whose databases show that another copy of its log runs, or has run (ADR 0019). Two copies give the
/// same names to different transactions, and end each other's branches.
/// </summary>
internal sealed class CopyGuard(WorkerParts parts, ManagerSurroundings manager) : LogGuard(manager)
{
    private readonly DatabaseDrivers _drivers = parts.Options.Catalog.Drivers;
    private readonly string _session = parts.Options.Catalog.SessionName;
    private readonly ILogOwner _log = manager.Log!;
    private readonly string _start = $"{Guid.NewGuid():N}";
    private readonly Lock _lock = new();
    private readonly Dictionary<string, (string Server, ServerGuard Guard)> _byName = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _cancelAll = new();
    private int _found;

    public override bool HasFoundCopy => Volatile.Read(ref _found) != 0;

    public override async Task StartAsync(IReadOnlyList<DatabaseDefinition> all, CancellationToken cancel)
    {
        List<Task> attempts = [];
        foreach (DatabaseDefinition definition in all)
        {
            if (Add(definition, attempts.FirstOrDefault() ?? Task.CompletedTask) is { } attempt)
            {
                attempts.Add(attempt);
            }
        }

        await Task.WhenAll(attempts).WaitAsync(cancel).ConfigureAwait(false);
        if (HasFoundCopy)
        {
            return;
        }

        ParallelOptions options =
            new() { MaxDegreeOfParallelism = DatabaseLimits.ConnectionsMax, CancellationToken = cancel };
        await Parallel.ForEachAsync(all.Where(one => Of(one.Name)?.Role is not null), options, LookForTracesAsync)
            .ConfigureAwait(false);
    }

    public override async Task ReplaceAsync(string name, DatabaseDefinition? definition)
    {
        ServerGuard? unused;
        lock (_lock)
        {
            unused = Of(name);
            if (definition is null || Add(definition, Task.CompletedTask) is null)
            {
                _byName.Remove(name);
            }

            unused = _byName.Values.Any(one => one.Guard == unused) ? null : unused;
        }

        await (unused?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    public override Task EnsureAsync(string name) => Of(name)?.EnsureAsync(isUp: false) ?? Task.CompletedTask;

    public override async Task InspectAsync(string name, IReadOnlyList<PreparedBranch> shown, CancellationToken cancel)
    {
        await (Of(name)?.EnsureAsync(isUp: true) ?? Task.CompletedTask).WaitAsync(cancel).ConfigureAwait(false);
        // Any role can give a prepared transaction any name. So only a branch of the manager's own role may stop the
        // manager.
        string? role = Of(name)?.Role;
        if (shown.FirstOrDefault(one => (one.Owner.Length == 0 || one.Owner == role) && IsOfOtherOwner(one))
            is { } branch)
        {
            Stop(name, $"another copy of the log has prepared the branch {branch.NativeName}");
        }
    }

    public override void Stop(string database, string why)
    {
        if (Interlocked.Exchange(ref _found, 1) == 0)
        {
            _log.StopAsCopy(
                $"{why}. A log directory must not be copied, for example into a container image",
                $"the database {database}");
            _cancelAll.Cancel(); // locks on other servers could stop the copy that is allowed to go on
        }
    }

    public override async ValueTask DisposeAsync()
    {
        ServerGuard[] all;
        lock (_lock)
        {
            all = [.. _byName.Values.Select(one => one.Guard).Distinct()];
            _byName.Clear();
        }

        await Task.WhenAll(all.Select(one => one.DisposeAsync().AsTask())).ConfigureAwait(false);
        _cancelAll.Dispose();
        await base.DisposeAsync().ConfigureAwait(false);
    }

    private ServerGuard? Of(string name)
    {
        lock (_lock)
        {
            return _byName.GetValueOrDefault(name).Guard;
        }
    }

    /// <summary>
    /// Guards a database's server, and returns the first attempt of a new guard. Returns null if the database can have
    /// no guard.
    /// </summary>
    private Task? Add(DatabaseDefinition definition, Task predecessor)
    {
        if (parts.Options.Kinds.Find(definition.Kind) is not { LogLocks: { } locks, Dialect: var dialect }
            || ServerOf(definition, dialect) is not { } server)
        {
            return null;
        }

        lock (_lock)
        {
            ServerGuard? shared = _byName.Values.FirstOrDefault(one => one.Server == server).Guard;
            ServerGuard guard = shared ?? new ServerGuard(
                definition.Name, cancel => ConnectAsync(definition, dialect, cancel),
                connection => locks(connection, parts.Self.Log, _start),
                parts, why => Stop(definition.Name, why), _cancelAll.Token);
            _byName[definition.Name] = (server, guard);
            return shared is null ? guard.Start(predecessor) : Task.CompletedTask;
        }
    }

    /// <summary>Databases share a guard when their connection strings differ in the database alone.</summary>
    private string? ServerOf(DatabaseDefinition definition, XaDialect dialect)
    {
        try
        {
            using DbConnection connection = _drivers.Connector(definition, _session, dialect.Neighbour ?? "")();
            return $"{definition.Kind}:{connection.ConnectionString}";
        }
        catch (DriverException)
        {
            return null; // reported when the database is opened
        }
    }

    /// <summary>
    /// Connects to the server. It avoids the database itself if possible, because the connection would block a DROP of
    /// that database.
    /// </summary>
    private async Task<DbConnection> ConnectAsync(
        DatabaseDefinition definition, XaDialect dialect, CancellationToken cancel)
    {
        try
        {
            return await _drivers.ConnectAsync(definition, _session, dialect.Neighbour ?? "", cancel)
                .ConfigureAwait(false);
        }
        catch (DbException e)
            when (e.SqlState is { } state ? !state.StartsWith("57P", StringComparison.Ordinal) : !e.IsTransient)
        {
            return await _drivers.ConnectAsync(definition, _session, null, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>A copy that has ended may have left branches and decisions under the names of this start.</summary>
    private async ValueTask LookForTracesAsync(DatabaseDefinition definition, CancellationToken cancel)
    {
        try
        {
            await _drivers.UseAsync(definition, _session, LookAsync, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested
            && (XaDialect.IsOfDriver(e) || e is OperationCanceledException))
        {
            // The database is down or not created yet, or the role may not read the table. Later scans check for
            // branches again.
        }

        async Task<bool> LookAsync(DatabaseKind kind, DbConnection connection, CancellationToken deadline)
        {
            IReadOnlyList<PreparedBranch> shown =
                await kind.Dialect.ScanAsync(connection, deadline).ConfigureAwait(false);
            await InspectAsync(definition.Name, shown, deadline).ConfigureAwait(false);
            if (kind.Rows is { } rows
                && await rows.HasEpochAsync(connection, parts.Self, deadline).ConfigureAwait(false))
            {
                Stop(definition.Name, $"another copy of the log has committed in start {parts.Self.Epoch} or later");
            }

            return HasFoundCopy;
        }
    }
}
