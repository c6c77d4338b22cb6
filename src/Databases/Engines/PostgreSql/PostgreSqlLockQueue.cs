namespace Ccr.Resources.Xa;

/// <summary>
/// Derives the waits for one lock from its rows in pg_locks, which do not show the order of the queue. pg_blocking_pids
/// knows the order, but each call blocks the server's lock table and reads the whole queue. So it is called only for
/// the waiters whose place matters.
/// </summary>
internal sealed class PostgreSqlLockQueue
{
    private readonly Row[] _waiters;
    private readonly bool _orderMatters;

    /// <summary>For each requested mode, the sessions that hold a conflicting one.</summary>
    private readonly Dictionary<string, HashSet<string>> _holders;

    public PostgreSqlLockQueue(IEnumerable<Row> rows)
    {
        ILookup<bool, Row> isGranted = rows.ToLookup(row => row.IsGranted);
        _waiters = [.. isGranted[false]];
        _holders = _waiters.Select(row => row.Mode).Distinct().ToDictionary(mode => mode, mode =>
            isGranted[true].Where(row => Conflict(mode, row.Mode)).Select(row => row.Session).ToHashSet());

        // A request that conflicts with no holder is queued behind one that does. If all of those wait for the same
        // holders, so does every request, whatever the order.
        HashSet<string> all = [.. _holders.Values.SelectMany(sessions => sessions)];
        bool areAlike = _holders.Values.All(sessions => sessions.Count == 0 || sessions.Count == all.Count);
        _holders = areAlike ? _holders.Keys.ToDictionary(mode => mode, _ => all) : _holders;
        _orderMatters = !areAlike || _waiters.Any(row => row.Blockers.Count > 0);
    }

    /// <summary>
    /// The backends whose places decide whom the others wait for. Those of the most frequent mode are left out, because
    /// a known place orders its waiter against all others.
    /// </summary>
    public IEnumerable<int> InDoubt => !_orderMatters ? [] : _waiters.GroupBy(row => row.Mode)
        .OrderByDescending(same => same.Count()).Skip(1).SelectMany(same => same).Select(row => row.Backend);

    public IEnumerable<LockWait> Waits => WaitsForHolders().Concat(WaitsInQueue());

    /// <summary>The manual's table "Conflicting Lock Modes", from the weakest mode to the strongest.</summary>
    private static bool Conflict(string one, string other) => (RankOf(one), RankOf(other)) switch
    {
        (5, 5) => false,
        (3, 5) or (5, 3) or (4, 4) => true,
        (int first, int second) => first + second > 8,
    };

    private static int RankOf(string mode) => mode switch
    {
        "AccessShareLock" => 1,
        "RowShareLock" => 2,
        "RowExclusiveLock" => 3,
        "ShareUpdateExclusiveLock" => 4,
        "ShareLock" => 5,
        "ShareRowExclusiveLock" => 6,
        "ExclusiveLock" => 7,
        "AccessExclusiveLock" => 8,
        _ => 0,
    };

    /// <summary>Waits pass through the lock, except that of a holder, which does not wait for itself.</summary>
    private IEnumerable<LockWait> WaitsForHolders() => _waiters
        .GroupBy(row => _holders[row.Mode].Contains(row.Session) ? row.Session : row.Target + row.Mode)
        .SelectMany(alike => alike.Select(row => new LockWait(row.Session, alike.Key))
            .Concat(_holders[alike.First().Mode].Select(holder => new LockWait(alike.Key, holder))))
        .Where(wait => wait.Waiter != wait.Holder);

    private IEnumerable<LockWait> WaitsInQueue() =>
        from placed in _waiters
        where placed.Blockers.Count > 0
        from other in _waiters
        where other.Session != placed.Session && Conflict(placed.Mode, other.Mode)
        select placed.Blockers.Contains(other.Backend)
            ? new LockWait(placed.Session, other.Session)
            : new LockWait(other.Session, placed.Session);

    /// <summary>A mode that a session holds or requests.</summary>
    /// <param name="Target">The locked object.</param>
    /// <param name="Session">As in a <see cref="LockWait"/>.</param>
    /// <param name="Backend">0 for a prepared transaction.</param>
    /// <param name="Mode">The mode's name in pg_locks.</param>
    /// <param name="IsGranted">False for a waiter.</param>
    /// <param name="Blockers">The result of pg_blocking_pids. Empty if it was not called, or the wait was over.</param>
    internal sealed record Row(
        string Target, string Session, int Backend, string Mode, bool IsGranted, HashSet<int> Blockers);
}
