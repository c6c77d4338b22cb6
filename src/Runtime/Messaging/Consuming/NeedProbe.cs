using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Messaging;

/// <summary>Probes whether a dependency of a consumer is down. No method throws.</summary>
internal sealed class NeedProbe(CcrRuntime ccr, ConsumerNotes notes)
{
    /// <summary>
    /// How long noted dependencies are probed. A new version of the handler may no longer need what an earlier process
    /// has noted.
    /// </summary>
    private const int NoteTrustedMs = 3_600_000;

    private static readonly CcrRunOptions Once = new() { RetriesMax = 0 };

    private long? _notedSinceMs;

    public XaDatabase InboxDatabase => field ??= ccr.Setup.Databases[ccr.Setup.Code.Inbox!.Database];

    /// <summary>Probes what a failed attempt has needed, and notes an outage for the next process.</summary>
    public async Task<Outage?> AfterAsync(Exception error, WorkNeeds used, bool hasBegun, CancellationToken cancel)
    {
        Outage? outage = await ProbeAsync(NeedsOf(error, used, hasBegun), cancel).ConfigureAwait(false);
        foreach (Need need in outage?.Down ?? [])
        {
            await notes.NoteOutageAsync(need, cancel).ConfigureAwait(false);
        }

        return outage;
    }

    /// <summary>
    /// Probes what the next delivery will need: the inbox, the given dependencies, and those in the notes.
    /// </summary>
    public async Task<Outage?> BeforeAsync(Need[] known, CancellationToken cancel)
    {
        Need inbox = new(NeedKind.Writes, InboxDatabase.Name);
        if (await ProbeAsync([inbox, new(NeedKind.Tables)], cancel).ConfigureAwait(false) is { } withoutInbox)
        {
            return withoutInbox;
        }

        Need[] noted = await notes.AwaitedAsync(cancel).ConfigureAwait(false);
        bool isTrusted = ccr.Setup.Time.NowMs() - (_notedSinceMs ??= ccr.Setup.Time.NowMs()) < NoteTrustedMs;
        Outage? outage = await ProbeAsync(isTrusted ? known.Union(noted) : known, cancel).ConfigureAwait(false);
        if (outage is null)
        {
            _notedSinceMs = null;
            await Task.WhenAll(noted.Select(notes.ForgetAsync)).ConfigureAwait(false);
        }

        return outage;
    }

    /// <summary>
    /// Checks a connection. A standby passes, because it may be all that a handler needs. A one-phase database uses its
    /// engine's check instead, because not every such engine accepts SELECT 1.
    /// </summary>
    private static Task PingAsync(XaDatabase database, DbConnection connection, CancellationToken cancel) =>
        database.Outcomes is null
            ? Sql.ExecuteAsync(connection, "SELECT 1", cancel)
            : database.Engine.RequirePrimaryAsync(connection, cancel);

    private static async Task<string?> WhyNoWritesAsync(XaDatabase database, CancellationToken cancel)
    {
        bool isReadOnly = false;
        string? why = await ConnectionProbe.WhyNotAsync(database, CheckAsync, cancel).ConfigureAwait(false);
        if (!isReadOnly)
        {
            return why;
        }

        database.Pool.Driver.Clear(); // a session can stay read-only after its database takes writes again
        return $"The database {database.Name} takes no writes.";

        async Task CheckAsync(DbConnection connection, CancellationToken timeout)
        {
            await PingAsync(database, connection, timeout).ConfigureAwait(false);
            isReadOnly = database.Engine.ReadOnlyQuery is { } query
                && await Sql.ScalarAsync(connection, query, timeout).ConfigureAwait(false) is not null;
        }
    }

    private IEnumerable<Need> NeedsOf(Exception error, WorkNeeds used, bool hasBegun)
    {
        Exception[] causes = [.. TransientErrors.CausesOf(error)];

        // A handler may only read a database that it has opened for writing.
        bool hasTriedToWrite = used.HasRefusedWrite || DatabaseErrors.IsRefusedWrite(error)
            || causes.OfType<StandbyException>().Any();
        HashSet<Need> needs = [.. used.All.Select(
            one => one.Kind == NeedKind.Writes && !hasTriedToWrite ? one with { Kind = NeedKind.Database } : one)];
        if (!hasBegun)
        {
            needs.Add(new(NeedKind.Inbox));
        }

        if (Array.Exists(causes, cause => cause is CcrException or TransactionInDoubtException))
        {
            needs.Add(new(NeedKind.Manager));
        }

        // A connection outside the transaction has failed. It may belong to any of the databases.
        if (!used.HasError && Array.Exists(causes, cause => cause is DbException && !DatabaseErrors.IsRejection(cause)))
        {
            needs.UnionWith(ccr.Setup.Databases.Values.Select(one => new Need(NeedKind.Database, one.Name)));
        }

        return needs;
    }

    private async Task<Outage?> ProbeAsync(IEnumerable<Need> needs, CancellationToken cancel)
    {
        (Need Need, string? Why)[] all = await Task.WhenAll(
            needs.Select(async need => (need, await WhyNotAsync(need, cancel).ConfigureAwait(false))))
            .ConfigureAwait(false);
        return Array.FindAll(all, one => one.Why is not null) is [var first, ..] down
            ? new Outage([.. down.Select(one => one.Need)], first.Why!)
            : null;
    }

    private async Task<string?> WhyNotAsync(Need need, CancellationToken cancel)
    {
        using Deadline timeout = new(2 * DatabaseLimits.Patience, ccr.Setup.Time, cancel);
        try
        {
            return await (need.Kind switch
            {
                NeedKind.Database or NeedKind.Writes => ProbeDatabaseAsync(need, timeout.Token),
                NeedKind.Service => ProbeServiceAsync(need.Name, timeout.Token),
                NeedKind.Manager => ProbeManagerAsync(timeout.Token),
                NeedKind.Tables => ProbeTablesAsync(timeout.Token),
                _ => ProbeInboxAsync(timeout.Token),
            }).WaitAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            string subject = need.Kind switch
            {
                NeedKind.Database or NeedKind.Writes => $"The database {need.Name}",
                NeedKind.Service => $"The service {need.Name}",
                NeedKind.Manager => "The manager",
                _ => "The inbox",
            };
            return timeout.IsCancellationRequested
                ? $"{subject} does not answer in time."
                : $"{subject} does not work: {Printable.Clause(e.Message)}.";
        }
    }

    private async Task<string?> ProbeDatabaseAsync(Need need, CancellationToken cancel)
    {
        XaDatabase database;
        try
        {
            database = await ccr.DatabaseAsync(need.Name, cancel).ConfigureAwait(false);
        }
        catch (ArgumentException)
        {
            return null; // the program no longer has this database
        }

        return await (need.Kind == NeedKind.Writes && !database.IsReadOnly
            ? WhyNoWritesAsync(database, cancel)
            : ConnectionProbe.WhyNotAsync(database, (one, timeout) => PingAsync(database, one, timeout), cancel))
            .ConfigureAwait(false);
    }

    /// <summary>Probes a service by beginning a branch there, and rolling it back.</summary>
    private async Task<string?> ProbeServiceAsync(string service, CancellationToken cancel)
    {
        AtomicAction action = await ccr.BeginAsync(cancel).ConfigureAwait(false);
        await using (action.ConfigureAwait(false))
        {
            try
            {
                _ = await action.RequestContextAsync(service, cancel).ConfigureAwait(false);
            }
            catch (CcrRefusedException e) when (!e.IsTransient)
            {
                // Waiting does not correct a wrong name or a missing permission.
            }
        }

        return null;
    }

    private async Task<string?> ProbeManagerAsync(CancellationToken cancel) =>
        (await ccr.Health.RefreshAsync(cancel).ConfigureAwait(false)).Problems
            .FirstOrDefault(one => ProblemKinds.RefusesTransactions(one.Kind))?.Cause;

    private async Task<string?> ProbeTablesAsync(CancellationToken cancel)
    {
        InboxKeeper inbox = (await ccr.PartsAsync(cancel).ConfigureAwait(false)).Messages!.Inbox!;
        _ = await inbox.Database
            .UseDetachedAsync(connection => inbox.TryProvideAsync(connection, isNeeded: false, cancel), cancel)
            .ConfigureAwait(false);
        return null;
    }

    /// <summary>Probes the inbox by adding a row, as every attempt does first, and rolling that back.</summary>
    private async Task<string?> ProbeInboxAsync(CancellationToken cancel)
    {
        _ = await ccr.RunAsync(
            timeout => ccr.Inbox.TryAddAsync($"{ConsumerNotes.Prefix}probe", $"{Guid.NewGuid():N}", timeout).AsTask(),
            commitIf: _ => false, Once, cancel).ConfigureAwait(false);
        return null;
    }
}
