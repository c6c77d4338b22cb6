using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// Ends deadlocks across databases (SEM-12, ADR 0029). While a transaction with several sessions has a slow statement,
/// each round reads the servers' lock waits, and publishes to the other replicas which transactions own the sessions
/// involved. A process rolls back only its own transactions, and only for a cycle that two rounds have shown.
/// <see cref="ServiceDeadlocks"/> uses the same rounds for cycles through calls to services.
/// </summary>
internal sealed class DeadlockDetector
{
    private const int SlowMs = 700;

    /// <summary>A victim that has not rolled back after this time loses its sessions.</summary>
    private const int VictimGraceMs = 400;

    /// <summary>The next waiter for the victim's row often deadlocks too, so rounds are frequent for a while.</summary>
    private const int AlertMs = 5_000, AlertPauseMs = 10;

    /// <summary>
    /// After this delay, the reports that other processes have sent in the same tick have usually arrived.
    /// </summary>
    private const int RelayMs = 60;

    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(1);

    private readonly Dictionary<XaDatabase, LockObserver> _observers = [];
    private readonly Dictionary<OpenTransaction, long> _victims = [];
    private readonly ServiceDeadlocks _services = new();
    private Dictionary<XaBranch, WatchedSession> _sessions = [];
    private Dictionary<XaDatabase, SessionOwner[]> _owners = [];
    private XaDatabase[] _related = [];
    private WriteLockWait[] _writeLocks = [];
    private ReadLockWait[] _readLocks = [];
    private HashSet<OpenTransaction> _waitingForPools = [];
    private WaitGraph _previous = new();
    private long _alertUntilMs;

    public bool IsIdle => _observers.Count == 0 && _sessions.Count == 0 && _services.IsIdle;

    private bool IsAlert => Environment.TickCount64 < _alertUntilMs;

    private long SlowSinceMs => Environment.TickCount64 - (IsAlert ? AlertPauseMs : SlowMs);

    /// <summary>Called at each tick. It sends nothing unless a statement is slow, or a pool is full.</summary>
    public async Task RunAsync()
    {
        await RoundAsync().ConfigureAwait(false);
        while (IsAlert && _sessions.Count > 0 && !_observers.Values.Any(observer => observer.IsCached))
        {
            await Task.Delay(AlertPauseMs).ConfigureAwait(false);
            await RoundAsync().ConfigureAwait(false);
        }

        // Publishing what has just arrived saves a tick for each step of a cycle.
        if (!_services.IsIdle)
        {
            await Task.Delay(RelayMs).ConfigureAwait(false);
            _services.Receive();
            await RepliesAsync(Announce());
        }
    }

    private static ConfiguredTaskAwaitable RepliesAsync(IEnumerable<Task> requests) =>
        Task.WhenAll(requests).WaitAsync(ReplyTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static Refusal Describe(List<(string Transaction, string Database)> cycle) => new(
        RefusalCode.Deadlock,
        "Deadlock across databases: " + string.Join("; ", cycle.Select((member, i) =>
            $"{member.Transaction} waits in {member.Database} for {cycle[(i + 1) % cycle.Count].Transaction}"))
        + $". {cycle[0].Transaction} is the victim, and is rolled back. Retry it, as RunAsync does, or lock rows in "
        + "the same order everywhere.");

    private async Task RoundAsync()
    {
        ILookup<OpenTransaction, WatchedSession> open = TakeSnapshot();
        _services.Receive();
        Dictionary<XaDatabase, LockReading> readings = await ReadAsync(open).ConfigureAwait(false);
        List<(WatchedSession Session, SessionOwner Owner)> links = FindLinks(open, readings);
        _related = [.. links.SelectMany(link => link.Session.Database.Related).Distinct()];

        WaitGraph graph = new();
        _owners = [];
        foreach ((XaDatabase database, LockReading reading) in readings)
        {
            SessionOwner[] own = [.. links.Where(link => link.Session.Database == database).Select(link => link.Owner)];
            graph.Add(database, database.Name, reading.Waits, [.. own, .. reading.Published]);
            _owners[database] = own;
            foreach (WriteLockWait ended in _writeLocks.Where(wait => wait.TryEnd(database, reading.Waits)))
            {
                _victims[ended.Waiter.Transaction] = Environment.TickCount64;
                _alertUntilMs = Environment.TickCount64 + AlertMs;
            }
        }

        if (_services.Advance(open, readings, SlowSinceMs))
        {
            _alertUntilMs = Environment.TickCount64 + AlertMs;
        }

        List<Task> requests = Announce();
        WaitGraph confirmed = graph.ConfirmedBy(_previous);
        _previous = graph;
        foreach ((WatchedSession session, SessionOwner owner) in links.Where(link => link.Owner.IsWaiting))
        {
            if (graph.IsInCycle(owner.Transaction))
            {
                _alertUntilMs = Environment.TickCount64 + AlertMs;
                if (confirmed.CycleWithVictim(owner.Transaction) is { } cycle
                    && await ServiceDeadlocks.TryMakeVictimAsync(session.Transaction, Describe(cycle))
                        .ConfigureAwait(false))
                {
                    requests.Add(CancelVictimAsync(session));
                }
            }
        }

        await EndReadLockWaitsAsync(open, readings, requests).ConfigureAwait(false);
        await RepliesAsync([.. requests, .. TerminateLateVictims(open)]);
    }

    /// <summary>Sends the waits to other processes, and stops the victims that the roots have confirmed.</summary>
    private List<Task> Announce()
    {
        _services.Send();
        List<Task> requests = [];
        foreach ((OpenTransaction victim, Refusal why, bool isFoundHere) in _services.NewVictims)
        {
            if (victim.TryMakeVictim(why))
            {
                _victims[victim] = Environment.TickCount64;
                requests.AddRange(_sessions.Values.Where(one => one.Transaction == victim && one.Wait is not null)
                    .Select(CancelAsync));
                if (isFoundHere)
                {
                    victim.Warn(why.Text);
                }
            }
        }

        foreach ((XaDatabase database, SessionOwner[] own) in _owners)
        {
            requests.Add(_observers[database].PublishAsync(own, _services.OffersIn(database)));
        }

        return requests;
    }

    private async Task EndReadLockWaitsAsync(
        ILookup<OpenTransaction, WatchedSession> open, Dictionary<XaDatabase, LockReading> readings,
        List<Task> requests)
    {
        foreach (ReadLockWait wait in _readLocks.Where(one => one.Reader.Deadlock is null))
        {
            WatchedSession? slow = open[wait.Reader].FirstOrDefault(one => one.IsStillRunning
                && Environment.TickCount64 - one.SinceMs >= SlowMs && readings.ContainsKey(one.Database));
            if (slow is not null
                && await wait.TryEndAsync(slow.Branch, readings[slow.Database].Waits).ConfigureAwait(false))
            {
                requests.Add(CancelVictimAsync(slow));
            }
        }
    }

    private Task CancelVictimAsync(WatchedSession waiting)
    {
        _victims[waiting.Transaction] = Environment.TickCount64;
        waiting.Transaction.Log(waiting.Transaction.Deadlock!.Text);
        return CancelAsync(waiting);
    }

    private Task CancelAsync(WatchedSession waiting) => _observers.GetValueOrDefault(waiting.Database)
        ?.RunAsync(views => waiting.Branch.InterruptAsync(views.CancelAsync)) ?? Task.CompletedTask;

    private ILookup<OpenTransaction, WatchedSession> TakeSnapshot()
    {
        PoolTicket[] tickets;
        lock (OpenTransaction.Lock)
        {
            tickets = [.. OpenTransaction.All.SelectMany(one => one.Tickets).Where(one => one.Branch is not null)];
            _waitingForPools = [.. OpenTransaction.All.Where(one => one.Tickets.Exists(ticket => ticket.IsWaiting))];
            _writeLocks = WriteLockWait.All();
            _readLocks = [.. tickets.Select(ReadLockWait.Of).OfType<ReadLockWait>()];
        }

        _sessions = tickets
            .Select(one => new WatchedSession(one.Transaction, one.Branch!, one.Branch!.RunningStatement))
            .ToDictionary(now => now.Branch, now => _sessions.TryGetValue(now.Branch, out WatchedSession? before)
                && before.Statement == now.Statement ? before : now);
        return _sessions.Values.Where(one => one.Branch.IsVisible).ToLookup(one => one.Transaction);
    }

    /// <summary>Reads the databases in which a cycle is possible, and disconnects from all others.</summary>
    private async Task<Dictionary<XaDatabase, LockReading>> ReadAsync(ILookup<OpenTransaction, WatchedSession> open)
    {
        long slowSince = SlowSinceMs;
        WatchedSession[] suspects =
        [
            .. open.Where(sessions => sessions.Key.Deadlock is not null || _services.IsSuspect(sessions, slowSince)
                    || ((sessions.Count() > 1 || _writeLocks.Any(wait => wait.Holder.Transaction == sessions.Key)
                    || _readLocks.Any(wait => wait.Reader == sessions.Key))
                        && sessions.Any(one => one.Statement != 0 && one.SinceMs <= slowSince)))
                .SelectMany(sessions => sessions),
        ];
        HashSet<XaDatabase> needed = suspects is [] ? [] : [.. suspects.Select(one => one.Database), .. _related];
        foreach ((XaDatabase database, LockObserver observer) in _observers)
        {
            if (!needed.Contains(database) && !(IsAlert && _sessions.Count > 0))
            {
                _observers.Remove(database);
                _ = observer.CloseAsync();
            }
        }

        Dictionary<XaDatabase, Task<LockReading?>> reads = [];
        foreach (XaDatabase database in needed)
        {
            OpenTransaction user = (Array.Find(suspects, one => one.Database == database) ?? suspects[0]).Transaction;
            _observers.TryAdd(database, new LockObserver(database, user.Lines));
            if (_observers[database].IsReady)
            {
                reads[database] = _observers[database].ReadAsync([.. WaitingTwice(open, database)]);
            }
        }

        await RepliesAsync(reads.Values);
        Dictionary<XaDatabase, LockReading> readings = [];
        foreach ((XaDatabase database, Task<LockReading?> read) in reads)
        {
            if (read.IsCompleted && await read.ConfigureAwait(false) is { } reading)
            {
                readings[database] = reading;
            }
        }

        return readings;
    }

    /// <summary>The busy backends in a database whose transactions may wait for something else too.</summary>
    private IEnumerable<int> WaitingTwice(ILookup<OpenTransaction, WatchedSession> open, XaDatabase database) =>
        from sessions in open
        where sessions.Count(one => one.Statement != 0) > 1 || _waitingForPools.Contains(sessions.Key)
            || _services.WaitsElsewhere(sessions.Key)
        from session in sessions
        where session.Statement != 0 && session.Database == database
        select session.Branch.ServerIds.Backend;

    /// <summary>The sessions of transactions that wait in one database, and are waited for in another.</summary>
    private static List<(WatchedSession, SessionOwner)> FindLinks(
        ILookup<OpenTransaction, WatchedSession> open, Dictionary<XaDatabase, LockReading> readings)
    {
        Dictionary<(XaDatabase, string), string> waiters = [], holders = [];
        foreach ((XaDatabase database, LockReading reading) in readings)
        {
            foreach (LockWait wait in reading.Waits)
            {
                waiters[(database, wait.Waiter.Split(':')[0])] = wait.Waiter;
                holders[(database, wait.Holder.Split(':')[0])] = wait.Holder;
            }
        }

        List<(WatchedSession, SessionOwner)> links = [];
        foreach (IGrouping<OpenTransaction, WatchedSession> sessions in open)
        {
            // A branch that was open before and after the reading has had its backend throughout.
            var waiting = Match(sessions.Where(one => one.IsStillRunning), waiters);
            var holding = Match(sessions.Where(one => one.Branch.IsVisible), holders);
            OpenTransaction transaction = sessions.Key;
            (transaction.WaitsForLock, transaction.BlocksOthers) = (waiting.Count > 0, holding.Count > 0);
            holding.RemoveAll(held => waiting is [var only] && only == held);
            if (waiting.Count > 0 && holding.Count > 0 && transaction.Deadlock is null)
            {
                WaitingTransaction node =
                    new(transaction.Began, transaction.Name, IsCommitting: !sessions.All(one => one.Branch.IsActive));
                links.AddRange(waiting.Select(one => (one.Session, new SessionOwner(one.Id, IsWaiting: true, node))));
                links.AddRange(holding.Select(one => (one.Session, new SessionOwner(one.Id, IsWaiting: false, node))));
            }
        }

        return links;
    }

    private static List<(WatchedSession Session, string Id)> Match(
        IEnumerable<WatchedSession> sessions, Dictionary<(XaDatabase, string), string> reported) =>
        reported.Count == 0 ? [] :
        [
            .. from session in sessions
               from backend in session.Branch.LockOwners
               where reported.ContainsKey((session.Database, backend))
               select (session, reported[(session.Database, backend)]),
        ];

    /// <summary>
    /// Terminates the sessions of victims that have not rolled back in time. Code that catches the victim's error and
    /// stays in its scope would otherwise keep the locks.
    /// </summary>
    private IEnumerable<Task> TerminateLateVictims(ILookup<OpenTransaction, WatchedSession> open)
    {
        foreach ((OpenTransaction victim, long chosenAtMs) in _victims)
        {
            if (!open.Contains(victim))
            {
                _victims.Remove(victim);
            }
            else if (Environment.TickCount64 - chosenAtMs >= VictimGraceMs)
            {
                foreach (WatchedSession session in open[victim].Where(one => _observers[one.Database].IsReady))
                {
                    yield return _observers[session.Database].RunAsync(session.Branch.TerminateAsync);
                }
            }
        }
    }
}
