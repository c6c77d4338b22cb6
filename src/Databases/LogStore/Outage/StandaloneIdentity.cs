using System.Collections.Concurrent;
using System.Data.Common;
using System.Globalization;
using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The identity under which transactions run without the log. Half of its log identity is the tag of the process's
/// sessions, and half is random. The identity is replaced after a minute, so that its lists can be deleted. It is also
/// replaced when a decider's origin changes.
/// </summary>
internal sealed class StandaloneIdentity(StandaloneRecovery recovery, string tag) : IStandaloneIdentity
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1), OriginCheckInterval = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, DeciderState> _deciders = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<SqlDatabase, bool> _onePhaseParticipants = [];
    private readonly long _since = recovery.Time.GetTimestamp();
    private volatile bool _hasOldOrigin;

    public ManagerIdentity Identity { get; } = new(
        recovery.Node,
        new LogIdentity(new UInt128(
            ulong.Parse(tag, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture),
            (ulong)Random.Shared.NextInt64())),
        1);

    public bool IsExpired => _hasOldOrigin || recovery.Time.GetElapsedTime(_since) > Lifetime;

    /// <summary>
    /// True once the identity's transactions have ended, and their decisions are old enough to be deleted.
    /// </summary>
    public bool IsOver => recovery.Time.GetElapsedTime(_since) > 15 * Lifetime;

    /// <summary>The tag of the process that has prepared a branch without the log.</summary>
    public static string TagOf(XaName name) => $"{(ulong)(name.Manager.Log.Value >> 64):x16}";

    public AtomicActionId Begin() => recovery.Begin();

    public void End(AtomicActionId action, bool mayHaveBranches) => recovery.End(
        action,
        mayHaveBranches ? _deciders.Values.SelectMany(one => one.Listed.Keys).Union(_onePhaseParticipants.Keys) : []);

    public async ValueTask<ulong> ListAsync(
        CcrDatabase? decider, ulong number, CcrDatabase database, CancellationToken cancellation)
    {
        if (decider is null)
        {
            // A one-phase database decides. Its own table stores its origin, and only this process deletes those
            // decisions.
            _onePhaseParticipants.TryAdd(recovery.Add(database), true);
            recovery.SweepLater(this);
            return 0;
        }

        (SqlDatabase deciding, SqlDatabase listed) = (recovery.Add(decider), recovery.Add(database));
        DeciderState state = _deciders.GetOrAdd(
            decider.Name, static (_, one) => new(one.deciding, one.Time.GetTimestamp()), (deciding, recovery.Time));
        if (!state.Listed.ContainsKey(listed) || state.Number != number)
        {
            // The statements continue for the other callers when this caller is cancelled.
            await AddAsync(state, number, listed).WaitAsync(cancellation).ConfigureAwait(false);
        }
        else if (Volatile.Read(ref state.CheckedAt) is var at && recovery.Time.GetElapsedTime(at) > OriginCheckInterval
            && Interlocked.CompareExchange(ref state.CheckedAt, recovery.Time.GetTimestamp(), at) == at)
        {
            _ = CheckOriginAsync(state);
        }

        return state.Origin.Bits;
    }

    public Task ShowProcessAsync(string database, CancellationToken cancellation) =>
        recovery.ShowProcessAsync(database, cancellation);

    public async Task<bool?> SettleAsync(string decider, Guid action)
    {
        DeciderState state = _deciders[decider];
        using Deadline deadline = new(DatabaseLimits.Patience, recovery.Time);
        return await state.Table.SettleAsync(Identity.Log, action, state.Origin, deadline.Token).ConfigureAwait(false);
    }

    /// <summary>Deletes this identity's old decisions from one-phase databases.</summary>
    public Task CleanUpOnePhaseAsync(IEnumerable<OutcomeTable> tables, CancellationToken stop) => new DecisionCleanup(
        AssistedName.HashOf(Identity.Log), [], tables,
        _ => Task.FromResult<KnownDatabase[]?>([.. _onePhaseParticipants.Keys.Select(one => new KnownDatabase(one))]))
        .RunAsync(stop);

    private async Task AddAsync(DeciderState state, ulong number, SqlDatabase database)
    {
        using Deadline deadline = new(DatabaseLimits.Patience, recovery.Time);
        bool isReached = false;
        try
        {
            (ServerOrigin place, _) =
                await new StandaloneDecisions(database).ReadOriginAsync(deadline.Token).ConfigureAwait(false);
            isReached = true;
            using SemaphoreLease turn = await state.Adding.EnterAsync(deadline.Token).ConfigureAwait(false);
            await AddUnderLockAsync(state, number, place, deadline.Token).ConfigureAwait(false);
            state.Listed[database] = true;
        }
        catch (Exception e) when (e is DbException or OperationCanceledException || XaDialect.IsOfDriver(e))
        {
            IOException error = new(
                isReached ? $"It cannot be listed in {state.Database.Name} for recovery. {e.Message}" : e.Message, e);
            if (!isReached)
            {
                error.Data[StandaloneBranch.Unreachable] = true;
            }

            throw error;
        }
    }

    private async Task AddUnderLockAsync(DeciderState state, ulong number, ServerOrigin place, CancellationToken cancel)
    {
        if (state.Number == 0
            && await state.Database.Decisions!.IdAsync(state.Database.Name, cancel).ConfigureAwait(false) == number)
        {
            state.Origin = (await state.Table.ReadOriginAsync(cancel).ConfigureAwait(false)).Origin;
            state.Number = number;
        }

        if (state.Number != number)
        {
            _hasOldOrigin = true;
            throw new IOException("That database was replaced.");
        }

        // A failed write may have been committed. So it keeps its position in the list, and is repeated first.
        state.Places.AddRange(state.Places.Contains(place) ? [] : [place]);
        DatabaseLists lists = new(state.Table, recovery.Node, state.Origin);
        for (; state.Written < state.Places.Count; state.Written++)
        {
            await lists.AddAsync(AssistedName.HashOf(Identity.Log), state.Written, state.Places[state.Written], cancel)
                .ConfigureAwait(false);
        }

        // The proof is written after the list, because the sweep finds the proof through the list.
        if (state.Listed.IsEmpty)
        {
            await state.Table.WriteProofAsync(Identity.Log, state.Origin, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Expires this identity if the decider's origin has changed. A branch with an old origin is safe, but could need
    /// an operator after a crash.
    /// </summary>
    private async Task CheckOriginAsync(DeciderState state)
    {
        try
        {
            using Deadline deadline = new(DatabaseLimits.Patience, recovery.Time);
            if (!(await state.Table.ReadOriginAsync(deadline.Token).ConfigureAwait(false))
                .Origin.IsSameAs(state.Origin))
            {
                _hasOldOrigin = true;
            }
        }
        catch (Exception)
        {
            _hasOldOrigin = true; // the decider may be failing over
        }
    }

    private sealed class DeciderState(SqlDatabase database, long checkedAt)
    {
        public long CheckedAt = checkedAt;

        public SqlDatabase Database => database;

        public StandaloneDecisions Table { get; } = new(database);

        public SemaphoreSlim Adding { get; } = new(1);

        /// <summary>The databases whose rows are written.</summary>
        public ConcurrentDictionary<SqlDatabase, bool> Listed { get; } = [];

        public List<ServerOrigin> Places { get; } = [];

        public int Written { get; set; }

        public ulong Number { get; set; }

        public ServerOrigin Origin { get; set; }
    }
}
