using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Keeps only the tenants that are in use in the list of a process's own manager (ADR 0032). A branch takes its
/// connection from the pool, and then checks its registration. This class revokes the registration, and then checks the
/// pool. So either the database stays, or the branch registers it again.
/// </summary>
internal sealed class RegisteredTenants(
    TenantDirectory directory, DatabaseSet databases, WorkerParts parts, ILogOwner log)
{
    /// <summary>Registrations wait while one batch is scanned.</summary>
    private const int BatchMax = 32;

    /// <summary>When the list is full, a database has to be unused only for so long.</summary>
    private const int IdleMinMs = 1_000;
    private const int CheckIntervalMs = 5_000;

    private readonly ConcurrentDictionary<string, long> _registeredAtMs = new(StringComparer.Ordinal);
    private readonly long _startedAtMs = parts.Time.NowMs();
    private volatile string[] _closed = [];

    /// <summary>Forgets unused databases until <paramref name="stop"/> is canceled.</summary>
    public Task RunAsync(CancellationToken stop)
    {
        PeriodicJob job = new("forgetting unused tenants", TimeSpan.Zero, parts.Time, parts.Logger);
        bool isListKnown = false;
        return job.RunAsync(
            async stop =>
            {
                bool isFirstRun = job.Interval == TimeSpan.Zero;
                job.Interval = TimeSpan.FromMilliseconds(Math.Min(directory.KeptMs, CheckIntervalMs));
                await (isFirstRun ? Task.CompletedTask : ForgetUnusedAsync(directory.KeptMs, stop))
                    .ConfigureAwait(false);

                // A directory's list has the connection strings, so no callback was called for them at the start.
                isListKnown = isListKnown || await directory.RecallAsync(parts.Registry.All.Select(one => one.Name)
                    .Where(name => !parts.Options.Databases.ContainsKey(name) && !directory.Has(name)))
                    .WaitAsync(stop).ConfigureAwait(false);
            },
            stop);
    }

    /// <summary>Forgets the idle databases. A database stays unless it is proven to have no unfinished work.</summary>
    public async Task ForgetUnusedAsync(int idleMs, CancellationToken cancel)
    {
        foreach (DatabaseServer[] batch in Unused(idleMs).Chunk(BatchMax))
        {
            await databases.Changing.WaitAsync(cancel).ConfigureAwait(false);
            try
            {
                await ForgetAsync([.. batch.Intersect(Unused(idleMs))], cancel).ConfigureAwait(false);
            }
            finally
            {
                Reopen();
                databases.Changing.Release();
            }
        }
    }

    /// <summary>A registration waits here while its database is being forgotten or replaced.</summary>
    public async Task WaitUntilOpenAsync(string name, CancellationToken cancel)
    {
        if (_closed.Contains(name))
        {
            (await databases.Changing.EnterAsync(cancel).ConfigureAwait(false)).Dispose();
        }
    }

    /// <summary>
    /// Checks that a tenant's database can be registered, and makes room for it. The caller holds
    /// <see cref="DatabaseSet.Changing"/>, and finally calls <see cref="Reopen"/>.
    /// </summary>
    /// <param name="requested">The database that is about to be registered.</param>
    /// <param name="unreachable">Why the database did not respond, or null.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="CcrRefusedException">The database cannot be registered now.</exception>
    public async Task AdmitAsync(DatabaseDefinition requested, string? unreachable, CancellationToken cancel)
    {
        if (!directory.Has(requested.Name))
        {
            return;
        }

        if (databases.Find(requested.Name) is { Definition: var old } served)
        {
            bool hasMoved = old.Kind != requested.Kind
                || !ProgramDatabases.HaveOneAddress(old, requested, parts.Options.Drivers[old.Kind]);
            if (hasMoved && Close([served]).Length == 0)
            {
                throw RetryLater(
                    $"{requested.Name} has a new address, and transactions are still open at the old one.");
            }

            return;
        }

        if (unreachable is not null)
        {
            // An unreachable database cannot be forgotten, so the tenants of one server that is down would fill the
            // list.
            throw RetryLater($"{requested.Name} cannot be reached: {Printable.Clause(unreachable)}.");
        }

        foreach (DatabaseServer[] batch in Unused(IdleMinMs).Chunk(BatchMax).TakeWhile(_ => IsFull))
        {
            await ForgetAsync(batch, cancel).ConfigureAwait(false);
        }

        _registeredAtMs[requested.Name] = !IsFull ? parts.Time.NowMs() : throw RetryLater(
            $"{DatabaseLimits.DatabasesMax} databases are in use, unfinished or unreachable, which is the limit for "
            + $"one process. {requested.Name} can be used when one of them is idle.");
    }

    public void Reopen() => _closed = [];

    /// <summary>
    /// True for a tenant that is being registered or forgotten, or whose registration has changed since
    /// <paramref name="found"/> was looked up.
    /// </summary>
    public bool IsChanging(string name, DatabaseServer? found) => directory.Has(name)
        && ((found is null && databases.Changing.CurrentCount == 0) || databases.Find(name) != found
            || parts.Registry.All.All(one => one.Name != name));

    /// <summary>True for a database that holds no decision of this log, and has no branch that needs one.</summary>
    public bool IsOnlyDecidedByLog(string name) => !IsInherited(name) && !Registration.MayDecide(name);

    private bool IsFull => databases.All.Count >= DatabaseLimits.DatabasesMax;

    private static CcrRefusedException RetryLater(string why) => new(new Refusal(RefusalCode.RetryLater, why));

    /// <summary>Returns the idle tenants' Servers, the least recently used first.</summary>
    private DatabaseServer[] Unused(int idleMs) =>
    [
        .. from server in databases.All
           let name = server.Definition.Name
           where directory.Has(name) && server.Worker.Unreachable is null
           // An earlier owner's PREPARE may still be on its way.
           where !IsInherited(name) || (server.Worker.IsSettled && !directory.IsEndingSessions())
           let usedAtMs = Math.Max(directory.UsedAtMs(name), _registeredAtMs.GetValueOrDefault(name, _startedAtMs))
           where parts.Time.NowMs() - usedAtMs >= idleMs
           orderby usedAtMs
           select server,
    ];

    private bool IsInherited(string name) => !_registeredAtMs.ContainsKey(name);

    /// <summary>
    /// Revokes the registrations of the Servers, and returns the Servers that have no open branch. No branch can begin
    /// there before <see cref="Reopen"/>.
    /// </summary>
    private DatabaseServer[] Close(DatabaseServer[] servers)
    {
        _closed = [.. _closed, .. servers.Select(one => one.Definition.Name)];
        Array.ForEach(servers, one => Registration.Revoke(parts.Self, one.Definition.Name));
        HashSet<string> open = OpenTransaction.Databases();
        return Array.FindAll(servers, one => !open.Contains(one.Definition.Name));
    }

    private async Task ForgetAsync(DatabaseServer[] batch, CancellationToken cancel)
    {
        using Deadline deadline = new(DatabaseLimits.Patience, parts.Time, cancel);
        string[] names;
        try
        {
            DatabaseServer[] closed = Close(batch);
            bool[] areClean =
                await Task.WhenAll(closed.Select(one => IsCleanAsync(one, deadline.Token))).ConfigureAwait(false);
            if (!areClean.Contains(true))
            {
                return;
            }

            // After a restart, a commit record waits for each database that it names.
            Func<string, bool> isNeeded = await log.FindNeededServersAsync(deadline.Token).ConfigureAwait(false);
            names = [.. closed.Where((one, i) => areClean[i] && one.IsIdle && !isNeeded(one.Definition.Name))
                .Select(one => one.Definition.Name)];
            if (names.Length == 0)
            {
                return;
            }

            parts.Registry.Remove(names);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            cancel.ThrowIfCancellationRequested();
            return; // the log store is down, which is reported
        }

        await Task.WhenAll(names.Select(async name =>
        {
            await databases.RemoveAsync(name, parts.Registry.Incarnation, CancellationToken.None).ConfigureAwait(false);
            _registeredAtMs.TryRemove(name, out _);
            DatabasesLog.TenantForgotten(parts.Logger, name);
        })).ConfigureAwait(false);
    }

    /// <summary>True when a scan has shown no branch of this log, and no other database needs its decisions.</summary>
    private async Task<bool> IsCleanAsync(DatabaseServer server, CancellationToken cancel)
    {
        using Deadline deadline = new(DatabaseLimits.ConnectTimeout, parts.Time, cancel);
        string name = server.Definition.Name;
        try
        {
            // MySQL lists the branches of its whole server. Those of running commits are gone a moment later.
            string[] branches = await OwnBranchesAsync(server, deadline.Token).ConfigureAwait(false);
            if (branches.Length > 0)
            {
                await parts.Time.DelayAsync(DatabaseLimits.OrdersGapMs, deadline.Token).ConfigureAwait(false);
                if (branches.Intersect(await OwnBranchesAsync(server, deadline.Token).ConfigureAwait(false)).Any())
                {
                    server.Worker.LookSoon();
                    return false;
                }
            }

            if (!IsOnlyDecidedByLog(name))
            {
                await new Dependents(databases, parts).RequireNoneAsync(server, null, deadline.Token)
                    .ConfigureAwait(false);
            }

            return true;
        }
        catch (Exception)
        {
            server.Worker.LookSoon(); // its worker reports what is wrong
            return false;
        }
    }

    private async Task<string[]> OwnBranchesAsync(DatabaseServer server, CancellationToken cancel) =>
    [
        .. (await server.Database.ScanDurablyAsync(cancel).ConfigureAwait(false))
            .Where(one => one.IsHere && StoreBranches.EpochOf(one, parts.Self.Log) is not null)
            .Select(one => one.NativeName),
    ];
}
