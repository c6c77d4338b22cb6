using System.Collections.Concurrent;
using System.Data.Common;
using System.Globalization;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Databases.Contracts.Standbys;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Databases.Branches.Proofs;

/// <summary>What a <see cref="ProofKeeper"/> needs to know of its application.</summary>
/// <param name="Name">The name that all its replicas share.</param>
/// <param name="Databases">Its named databases that can prepare, and are not read-only.</param>
/// <param name="Services">The services that it calls.</param>
/// <param name="FindTenant">Finds a tenant's database. Null if it has no tenants.</param>
internal sealed record ProvedApplication(
    string Name, XaDatabase[] Databases, string[] Services,
    Func<string, CancellationToken, ValueTask<XaDatabase?>>? FindTenant);

/// <summary>
/// Has the proofs of an application compared with its databases (ADR 0046): at the start, when a server has changed,
/// and while a standby is behind. At other times it sends no statement.
/// </summary>
internal sealed class ProofKeeper : IAsyncDisposable
{
    /// <summary>Thousands of tenants can have open proofs. They take turns.</summary>
    private const int JudgedAtOnce = 16;

    /// <summary>A proof that no commit waits for is stored in so many databases.</summary>
    private const int BackgroundHolders = 2;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2), StopTimeout = TimeSpan.FromSeconds(5);

    private readonly ProvedApplication _application;
    private readonly ConcurrentDictionary<XaDatabase, ProvedDatabase> _subjects = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly PeriodicJob _job;
    private volatile Dictionary<XaDatabase, Guid[]> _held = [];
    private Task _running = Task.CompletedTask;
    private bool _mustRead = true;
    private long _turn;

    public ProofKeeper(ProvedApplication application, CcrClient client, ProofTables tables, ILogger logger)
    {
        (_application, Client, Tables) = (application, client, tables);
        ApplicationIdentity = CommitProof.IdentityOf($"application/{application.Name}");
        Exchange = new ProofExchange(this, application.Services);
        _job = new PeriodicJob("the comparison of the proofs of commits", Interval, client.Time, logger);
        Array.ForEach(application.Databases, Add);
    }

    public CcrClient Client { get; }

    public ProofTables Tables { get; }

    public ProofExchange Exchange { get; }

    /// <summary>Stands for a database's identity where a promoted server may not show that.</summary>
    public uint ApplicationIdentity { get; }

    /// <summary>False if no database of this application could hold the proofs of another one.</summary>
    public bool HasOthers => _application.Databases.Length + (_application.FindTenant is null ? 0 : 1) > 1;

    /// <summary>The rows that the application's databases held at the last reading.</summary>
    public IEnumerable<Guid> Held => _held.Values.SelectMany(keys => keys).Distinct();

    public bool HoldsOpenProofsOfOthers => OpenProofsOfOthers(Held).Any();

    /// <summary>Takes a named database, or a tenant's.</summary>
    public void Add(XaDatabase database)
    {
        if (database.Standbys is not null && !database.Risks.IsDisposable(database.Name))
        {
            ProofWriter writer = database.Proofs = new(database, this);
            _subjects[database] = new(database, writer, new ProofJudge(database, writer, this));
        }
    }

    /// <summary>Takes a tenant's database. The one that had its name before is no longer compared.</summary>
    public void Replace(XaDatabase? before, XaDatabase tenant)
    {
        if (before is not null)
        {
            _subjects.TryRemove(before, out _);
        }

        Add(tenant);
    }

    /// <param name="looks">True if all databases answer. The first health report then has their losses.</param>
    public async Task StartAsync(bool looks)
    {
        Client.ProofsReceived = Exchange.Receive;
        if (looks)
        {
            await LookAsync(_stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _running = _job.RunAsync(
            async stop =>
            {
                await LookAsync(stop).ConfigureAwait(false);
                await Exchange.ReviewAsync(stop).ConfigureAwait(false);
            },
            _stopping.Token);
    }

    /// <summary>The next process would report again what this one has reported, or what a standby has by now.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stopping.Dispose();
        using Deadline enough = new(StopTimeout, Client.Time);
        await Task.WhenAll(_subjects.Values.Select(one => one.Writer.Idle)).WaitAsync(enough.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_subjects.Values.Any(one => one.HasOpenProof))
        {
            await LookAsync(enough.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public bool IsHeld(Guid key) => _held.Values.Any(keys => keys.Contains(key));

    /// <summary>True if a comparison has shown that the proof is about a database of this application.</summary>
    public bool IsClaimed(CommitProof proof) => _subjects.Values.Any(one => one.Writer.Subject == proof.Subject
        && (one.Judge.Claimed.Contains(proof.Series) || one.Writer.Own.Any(own => own.Series == proof.Series)));

    public IEnumerable<CommitProof> OpenProofsOfOthers(IEnumerable<Guid> keys) => keys
        .Where(key => CommitProof.PrefixOf(key) == CommitProof.ProofPrefix).Select(CommitProof.OfKey)
        .Where(one => one.Kind != ProofKind.Settled && !IsClaimed(one));

    /// <summary>Names the servers that may have been promoted, and whose proofs no named database can hold.</summary>
    public async Task<string> UnprovedServersAsync()
    {
        await Task.WhenAll(_application.Databases.Select(IdentifyAsync)).ConfigureAwait(false);
        return string.Join(' ', _application.Databases
            .Where(one => !_application.Databases.Any(other => IsElsewhere(one, other))).Select(ServerOf)
            .Where(server => server is { MayBePromoted: true }).Select(server => server!.Term));
    }

    /// <summary>Has the tables read again, because they hold new proofs of another application.</summary>
    public void ReadAgain() => Volatile.Write(ref _mustRead, true);

    /// <summary>The server lacks the last stamp of this process.</summary>
    public void StampIsMissing(XaDatabase database)
    {
        _subjects.GetValueOrDefault(database)?.IsDue = true;
        _job.Wake();
    }

    public static async Task<uint> IdentityAsync(
        XaDatabase database, DbConnection connection, CancellationToken cancel) =>
        CommitProof.IdentityOf(
            (await database.Decider.Store.IdentityAsync(connection, "", cancel).ConfigureAwait(false))
            .ToString(CultureInfo.InvariantCulture));

    /// <summary>The databases on other servers. A tenant's serves only while no named one can.</summary>
    /// <param name="subject">The database of the proof. Null for the proof of another application.</param>
    /// <param name="isNeeded">True if a commit waits for the proof.</param>
    public async Task<XaDatabase[]> HoldersOfAsync(XaDatabase? subject, bool isNeeded)
    {
        if (subject is not null && HasOthers)
        {
            await Task.WhenAll(_application.Databases.Union([subject]).Select(IdentifyAsync)).ConfigureAwait(false);
        }

        XaDatabase[] named = [.. _application.Databases.Where(one => subject is null || IsElsewhere(subject, one))];
        return !isNeeded ? [.. named.Take(BackgroundHolders)]
            : named is [_, ..] ? named
            : [.. _subjects.Values.Where(one => one.Database is { IsTenant: true, HasBegun: true } tenant
                    && (subject is null || (ServerOf(tenant) is not null && IsElsewhere(subject, tenant))))
                .OrderByDescending(one => one.IsHolder).Take(1).Select(one => one.AsHolder())];
    }

    /// <summary>Compares the proofs that are due.</summary>
    private async Task LookAsync(CancellationToken stop)
    {
        ProvedDatabase[] all = [.. _subjects.Values];
        bool mayHaveLost = _application.Databases.Any(one => ServerOf(one) is { MayBePromoted: true });
        foreach (ProvedDatabase one in all)
        {
            one.Notice(mayHaveLost);
        }

        if (Interlocked.Exchange(ref _mustRead, false) || all.Any(one => one.NeedsReading))
        {
            await ReadAsync(all, stop).ConfigureAwait(false);
            all = [.. _subjects.Values];
        }

        ILookup<int, Guid> rows = Held.Concat(Exchange.Offered).Distinct()
            .Where(key => CommitProof.PrefixOf(key) != TenantNames.Prefix)
            .ToLookup(key => CommitProof.PrefixOf(key) == StandbyGap.Prefix ? -1 : CommitProof.OfKey(key).Subject);
        int judged = 0;
        foreach (ProvedDatabase one in all.OrderByDescending(one => one.IsDue).ThenBy(one => one.Turn))
        {
            Guid[] own = [.. rows[one.Writer.Subject].Concat(one.Database.IsTenant ? [] : rows[-1])
                .Union(one.Writer.Own.Select(proof => proof.Key))];
            if ((one.IsDue || one.Judge.IsPending || !one.Judged.IsSupersetOf(own.Where(IsOpen)))
                && (own is [] || judged++ < JudgedAtOnce))
            {
                await JudgeAsync(one, own, stop).ConfigureAwait(false);
            }
        }

        static bool IsOpen(Guid key) =>
            CommitProof.PrefixOf(key) == StandbyGap.Prefix || CommitProof.OfKey(key).Kind != ProofKind.Settled;
    }

    private static ServerTimeline? ServerOf(XaDatabase database) => database.Standbys?.Latest?.Timeline;

    /// <summary>A server that has not answered yet may be another one.</summary>
    private static bool IsElsewhere(XaDatabase subject, XaDatabase other) => subject != other
        && (ServerOf(subject) is not { } one || ServerOf(other) is not { } two || !one.IsSameServer(two));

    /// <summary>Reads a server that no commit has shown yet. One that does not answer is asked once.</summary>
    private Task IdentifyAsync(XaDatabase database) =>
        ServerOf(database) is not null || !_subjects.TryGetValue(database, out ProvedDatabase? subject)
            ? Task.CompletedTask
            : subject.Identified ??= Tables.TryUseAsync(database, database.Standbys!.RefreshAsync, default);

    /// <summary>A holder that does not answer keeps its last rows, and is read again.</summary>
    private async Task ReadAsync(ProvedDatabase[] all, CancellationToken stop)
    {
        XaDatabase[] holders = !HasOthers && _application.Services is [] ? []
            : [.. _application.Databases.Union(all.Where(one => one.IsHolder).Select(one => one.Database))];
        Guid[]?[] read =
            await Task.WhenAll(holders.Select(one => Tables.ReadHeldAsync(one, stop))).ConfigureAwait(false);
        Dictionary<XaDatabase, Guid[]> held = [];
        foreach ((XaDatabase holder, Guid[]? keys) in holders.Zip(read))
        {
            held[holder] = keys ?? _held.GetValueOrDefault(holder, []);
            _mustRead |= keys is null && !holder.IsTenant;
        }

        HashSet<Guid> fresh = [.. held.Values.SelectMany(keys => keys).Except(Held)];
        HashSet<ushort> changed = [.. fresh.Select(key => CommitProof.OfKey(key).Subject)];
        Array.ForEach(all, one => one.TakeReading(changed.Contains(one.Writer.Subject)));
        _held = held;
        await ApplyAsync(Expired()).ConfigureAwait(false);
        foreach (string name in _application.FindTenant is null ? [] : TenantNames.Of(Held))
        {
            using Deadline enough = new(StopTimeout, Client.Time, stop);
            Task finding = _application.FindTenant!(name, enough.Token).AsTask();
            await finding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _mustRead |= !finding.IsCompletedSuccessfully;
        }
    }

    /// <summary>Old proofs, proofs that a later one replaces, and the names of tenants without an open proof.</summary>
    private Dictionary<Guid, Guid?> Expired()
    {
        DateTimeOffset oldest = Client.Time.GetUtcNow() - CommitProof.ProofLife;
        CommitProof[] proofs =
            [.. Held.Where(key => CommitProof.PrefixOf(key) == CommitProof.ProofPrefix).Select(CommitProof.OfKey)];
        HashSet<ushort> open = [.. proofs.Where(one => one.Kind != ProofKind.Settled).Select(one => one.Subject)];
        return proofs.Where(one => one.At < oldest).Select(one => one.Key)
            .Concat(TenantNames.Of(Held).Where(name => !open.Contains(CommitProof.SubjectOf(name)))
                .SelectMany(TenantNames.KeysOf))
            .ToDictionary(key => key, _ => (Guid?)null);
    }

    private async Task JudgeAsync(ProvedDatabase subject, Guid[] rows, CancellationToken stop)
    {
        (bool wasDue, subject.IsDue, subject.Turn) = (subject.IsDue, false, ++_turn);
        if (rows is [] && !subject.Judge.IsPending)
        {
            return;
        }

        Dictionary<Guid, Guid?>? changes = null;
        try
        {
            if (subject.HasOpenProof)
            {
                await subject.Writer.RepeatAsync().ConfigureAwait(false);
            }

            changes = await subject.Judge.JudgeAsync(rows, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or CcrException or OperationCanceledException)
        {
            // The manager cannot record a loss now. The health report shows the manager's trouble, or the loss.
        }

        subject.IsDue |= changes is null && (wasDue || rows is [_, ..]);
        if (changes is not null)
        {
            subject.Judged = [.. rows];
            await ApplyAsync(changes).ConfigureAwait(false);
        }
    }

    /// <summary>Replaces or deletes rows, wherever they are held. A row that replaces itself stays.</summary>
    private async Task ApplyAsync(Dictionary<Guid, Guid?> changes)
    {
        changes = changes.Where(one => one.Key != one.Value).ToDictionary();
        Exchange.TakeVerdicts(changes.Keys);
        Dictionary<XaDatabase, Guid[]> held = new(_held);
        foreach ((XaDatabase holder, Guid[] keys) in _held)
        {
            Guid[] deleted = Array.FindAll(keys, changes.ContainsKey);
            Guid[] added = [.. deleted.Select(key => changes[key]).OfType<Guid>()];
            await Tables.ChangeAsync(holder, added, deleted).ConfigureAwait(false);
            held[holder] = [.. keys.Except(deleted).Union(added)];
        }

        _held = held;
    }
}
