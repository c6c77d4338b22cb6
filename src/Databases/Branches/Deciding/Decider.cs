using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// A deciding database, as the application's process knows it. The manager decides what begins before it is known.
/// </summary>
internal sealed class Decider(XaDatabase database)
{
    /// <summary>After a failure it is tried again so much later.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(30);

    /// <summary>The transactions that wait hold locks and connections, and may have all sessions of a pooler.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5), PoolWaitMax = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private Task _opening = Task.CompletedTask;
    private long _openedAt;
    private ulong _id;
    private volatile bool _hasGivenUp, _isTransient;
    private volatile string? _objection;
    private volatile ManagerIdentity? _recordedFor;
    private string? _unsaid;

    /// <summary>Its table.</summary>
    public IDecisionStore Store => field ??= database.Dialect.DecisionsOf(database.Source.CreateConnection)!;

    /// <summary>What names of branches call it; 0 while it cannot decide, and then its table is looked after.</summary>
    public ulong Id
    {
        get
        {
            // Each slot has its own record of the number: see FormerIdentities.
            ulong id = database.Host?.SlotOwner is { } owner && owner != _recordedFor ? 0 : KnownId;
            if (id == 0)
            {
                Open();
            }

            return id;
        }
    }

    /// <summary>The same, and nothing is made.</summary>
    public ulong KnownId => _hasGivenUp ? 0 : Volatile.Read(ref _id);

    /// <summary>Why it cannot decide; null when it can, or is worth another try.</summary>
    public string? Objection => _objection is { } why
        && (_hasGivenUp || database.Time.GetElapsedTime(Volatile.Read(ref _openedAt)) < Pause)
        && !database.IsOnePhase ? why : null;

    /// <summary>False if the program or its node rules out a table of decisions in this database.</summary>
    public bool MayCreateTable => database.SharesDecisions && !_hasGivenUp;

    /// <summary>Ends when the last attempt to make it known has.</summary>
    public Task Opened
    {
        get
        {
            lock (_lock)
            {
                return _opening;
            }
        }
    }

    /// <summary>Its number as the names of the branches that it decides must have it.</summary>
    public ulong InNames(ulong number) =>
        database is { IsOnePhase: true, Local: null } ? DecisionPlace.OnePhaseAlias(number) : number;

    /// <summary>Waits until it is known, so that a replica's first transaction does not need the log store.</summary>
    public async Task WaitAsync(AtomicAction action, CancellationToken cancellation)
    {
        if (action.Client.Host is null || Id != 0 || Opened.IsCompleted)
        {
            return;
        }

        bool isShort = action.AtManager.WhyNoLog is null && (database.Sessions.Pins || !database.Pool.Driver.CanBypass);
        TimeSpan left = (isShort ? PoolWaitMax : WaitMax) - database.Time.GetElapsedTime(Volatile.Read(ref _openedAt));
        await ((Task)Opened).WaitAsync(left.Ticks > 0 ? left : default, database.Time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>For a one-phase database, whose transactions cannot use the log instead.</summary>
    public async ValueTask<DeciderState> RequireAsync(CancellationToken cancellation)
    {
        if (Id is not 0 and ulong id)
        {
            return new(id);
        }

        Task opened = Opened;
        await opened.WaitAsync(Pause, database.Time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        return opened.IsCompleted && _objection is { } why
            ? new(0, why, _isTransient)
            : new(KnownId, "Its table could not be checked in time.", IsTransient: true);
    }

    /// <summary>Why it cannot decide, once for each new reason; then null.</summary>
    public string? TakeWhyNot() => Volatile.Read(ref _unsaid) is null ? null : Interlocked.Exchange(ref _unsaid, null);

    /// <summary>Puts that into a Client's log.</summary>
    public void SayWhyNot(CcrClient client)
    {
        if (TakeWhyNot() is { } why)
        {
            client.Log(why);
        }
    }

    /// <summary>Its table has refused a decision: it is looked after before the next one.</summary>
    public void Refused() => Volatile.Write(ref _id, 0);

    /// <summary>For as long as the process runs: no look at the table would show this reason.</summary>
    public void GiveUp(string why)
    {
        _hasGivenUp = true;
        Object(why);
    }

    private void Open()
    {
        lock (_lock)
        {
            if (_opening.IsCompleted && Objection is null)
            {
                Volatile.Write(ref _openedAt, database.Time.GetTimestamp());
                _opening = Task.Run(OpenAsync);
            }
        }
    }

    private async Task OpenAsync()
    {
        try
        {
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            DbConnection connection = await ConnectAsync().ConfigureAwait(false);
            await using (connection.ConfigureAwait(false))
            {
                if (await Store.ProvideAsync(connection, isAskedFor: !database.SharesDecisions)
                    .ConfigureAwait(false) is { } why)
                {
                    Object(why);
                    return;
                }

                ulong id = await Store.IdentityAsync(connection, database.Name, default).ConfigureAwait(false);
                ManagerIdentity? owner = database.Host?.SlotOwner;
                await Store.RecordIdentityAsync(connection, database.Name, owner?.Log, id).ConfigureAwait(false);
                Volatile.Write(ref _id, id);
                _recordedFor = owner;
                _objection = _hasGivenUp ? _objection : null;
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            Object(e.Message, TransientErrors.IsTransient(e));
        }
    }

    /// <summary>The transactions that wait for this may have the whole pool.</summary>
    public async Task<DbConnection> ConnectAsync()
    {
        DriverPool pool = database.Pool.Driver;
        using Deadline late = new(pool.CanBypass ? PoolWaitMax : Timeout.InfiniteTimeSpan, database.Time);
        try
        {
            return await pool.OpenAsync(late.Token).ConfigureAwait(false);
        }
        catch (Exception) when (late.IsCancellationRequested)
        {
            try
            {
                return await pool.OpenUnpooledAsync(CancellationToken.None).ConfigureAwait(false);
            }
            catch (DbException e) when (pool.IsServerFull(e))
            {
                return await pool.OpenAsync(CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    private void Object(string why, bool isTransient = false)
    {
        _isTransient = isTransient;
        if (_objection != why)
        {
            _unsaid = $"{database.Name} cannot decide for other databases, so the manager does"
                + (database.SharesDecisions ? ", unless another one can. " : ". ") + why;
            _objection = why;
        }
    }
}
