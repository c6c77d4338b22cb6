using Ccr.ApplicationSimulation.Servers;
using Ccr.ApplicationSimulation.Services;

namespace Ccr.ApplicationSimulation.World;

internal enum Told
{
    Nothing,
    Committed,
    RolledBack,
    Unknown,
}

/// <summary>One call of RunAsync. Each attempt inserts its number into the table effects of these databases.</summary>
internal sealed record Call(int Number, List<Server> Writes)
{
    public List<Attempt> Attempts { get; } = [];

    public Told Told { get; set; }

    public long? ToldAtUs { get; set; }

    /// <summary>True if its work calls all services, waits for no lock, and never fails on purpose.</summary>
    public bool IsPlain { get; set; }

    /// <summary>True if the servers have asynchronous standbys, and it sends no message.</summary>
    public bool MayBeLost { get; set; }
}

internal sealed record Attempt(Call Call, long Number)
{
    /// <summary>The rows that it inserts into the tables effects. Those of services are added as it runs.</summary>
    public List<(Server Server, long Id)> Rows { get; } = Call.Writes.ConvertAll(server => (server, Number));

    public List<ServiceCall> Requests { get; } = [];

    /// <summary>True if it waits for no asynchronous standby, because it has one database and no message.</summary>
    public bool MayBeLost => Call.MayBeLost && Rows.DistinctBy(one => one.Server).Count() == 1;

    public override string ToString() => $"attempt {Number} of call {Call.Number}";
}

/// <summary>Compares what the application has done and was told with the databases and the broker.</summary>
internal sealed class Ledger(Action<string> fail)
{
    private readonly List<Call> _calls = [];
    private readonly List<Attempt> _attempts = [];
    private readonly Dictionary<(Server, long), Effect?> _beforeRestore = [];
    private readonly Dictionary<string, long> _lastOfKey = [];
    private readonly Dictionary<long, Message> _messages = [];
    private long _lastRow;
    private int _excused;

    private enum Effect
    {
        Absent,
        Pending,
        Committed,
    }

    public Attempt? Undelivered =>
        _messages.Values.FirstOrDefault(one => !one.IsDelivered && IsCommitted(one.Attempt))?.Attempt;

    public List<ServiceCall> Requests { get; } = [];

    /// <summary>The attempts whose callers have been told of their commit.</summary>
    public List<Attempt> Returned =>
        [.. _calls.Where(call => call.Told == Told.Committed).Select(call => call.Attempts[^1])];

    /// <summary>The attempts that a failover has split, or whose outcome it has changed.</summary>
    public List<Attempt> Excused => [.. _attempts.Take(_excused).Where(one => ViolationOf(one) is not null)];

    /// <summary>True if the files have this row of an attempt, committed or prepared.</summary>
    public static bool IsKept(Storage files, long row) =>
        files.Tables["effects"].Rows.GetValueOrDefault($"{row}") is { Committed: not null } or { Owner: not null };

    /// <summary>True while the transaction that has inserted this row of an attempt is open or prepared.</summary>
    public bool IsPending(Server server, long row) => EffectOf((server, row)) == Effect.Pending;

    public bool IsCommitted(Attempt attempt) => EffectsOf(attempt).TrueForAll(one => one == Effect.Committed);

    public bool IsCommittedAnywhere(Attempt attempt) => EffectsOf(attempt).Contains(Effect.Committed);

    public string Describe(Attempt attempt) =>
        string.Join(", ", attempt.Rows.Select(one => $"{EffectOf(one)} in {one.Server.Database}"));

    public Call Begin(List<Server> writes)
    {
        _calls.Add(new Call(_calls.Count + 1, writes));
        return _calls[^1];
    }

    public Attempt Begin(Call call)
    {
        _attempts.Add(new Attempt(call, _attempts.Count + 1));
        call.Attempts.Add(_attempts[^1]);
        return _attempts[^1];
    }

    /// <summary>Adds a row to an attempt, and returns its ID.</summary>
    public long Write(Attempt attempt, Server server)
    {
        attempt.Rows.Add((server, ++_lastRow));
        return _lastRow;
    }

    public ServiceCall Request(Attempt attempt)
    {
        Requests.Add(new ServiceCall(attempt, Requests.Count + 1));
        attempt.Requests.Add(Requests[^1]);
        return Requests[^1];
    }

    public void Sent(Attempt attempt, long row, string? key) => _messages.Add(row, new(attempt, key, _messages.Count));

    public void CalledBack(Attempt attempt)
    {
        if (!IsCommitted(attempt))
        {
            fail($"Callback: one of {attempt} has run, and its effects are {Describe(attempt)}.");
        }
    }

    /// <summary>Without faults, RunAsync returns only when all services have committed.</summary>
    public void CheckVisible(Attempt attempt)
    {
        if (!IsCommitted(attempt))
        {
            fail($"Visible: {attempt} has returned, and its effects are {Describe(attempt)}.");
        }
    }

    public void Delivered(long row)
    {
        if (_messages.GetValueOrDefault(row) is not { Attempt: var attempt } message)
        {
            fail($"Outbox: the message of row {row} has arrived, and its SendAsync has not returned.");
            return;
        }

        // A failover can bring a branch back after its transaction has committed everywhere.
        bool mayBeBack = attempt.Rows.Exists(one => one.Server is { Follower: not null, Timeline: > 1 });
        if (!message.IsDelivered && !IsCommitted(attempt) && !mayBeBack)
        {
            fail($"Outbox: the message of {attempt} has arrived, and its effects are {Describe(attempt)}.");
        }

        if (attempt.Rows.Find(one => one.Server.StandbyFiles is { } files && !IsKept(files, one.Id))
            is { Server: { } server })
        {
            fail($"Replication: the message of {attempt} has arrived before the standby of {server.Host} had its row.");
        }

        if (message is { IsDelivered: false, Key: { } key })
        {
            if (_lastOfKey.GetValueOrDefault(key) > message.Order)
            {
                fail($"Order: the message of {attempt} has arrived after a later one of its key.");
            }

            _lastOfKey[key] = message.Order;
        }

        message.IsDelivered = true;
    }

    /// <summary>True if a recent attempt has committed in this server, and not yet in another one.</summary>
    public bool IsHalfCommitted(Server server) => _attempts.TakeLast(6)
        .Any(one => EffectOf((server, one.Number)) == Effect.Committed && EffectsOf(one).Contains(Effect.Pending));

    /// <summary>A commit that the restore loses still counts. A branch that it removes has no outcome.</summary>
    public void BeforeRestore(Server server)
    {
        foreach (Attempt attempt in _attempts)
        {
            _beforeRestore[(server, attempt.Number)] =
                EffectOf((server, attempt.Number)) is not Effect.Pending and var effect ? effect : null;
        }
    }

    /// <summary>A failover loses writes, so the attempts that have begun may be split.</summary>
    public void ExcuseAll() => _excused = _attempts.Count;

    /// <param name="seen">The rows that a reader has seen in each database.</param>
    /// <param name="returned">Those that had returned before its call.</param>
    public void CheckSnapshot(Dictionary<Server, HashSet<long>> seen, List<Attempt> returned)
    {
        foreach (Attempt attempt in _attempts)
        {
            List<(Server Server, long Id)> read = attempt.Rows.FindAll(one => seen.ContainsKey(one.Server));
            List<Server> missing = [.. from one in read where !seen[one.Server].Contains(one.Id) select one.Server];
            if (missing.Count > 0 && (missing.Count < read.Count || returned.Contains(attempt)))
            {
                fail($"Snapshot: {attempt} has committed, and a reader has not seen it in {missing[0].Database}.");
            }
        }
    }

    public void Check()
    {
        foreach (string violation in _attempts.Skip(_excused).Select(ViolationOf).OfType<string>())
        {
            fail(violation);
        }
    }

    private string? ViolationOf(Attempt attempt)
    {
        (Call call, List<Effect?> effects) = (attempt.Call, EffectsOf(attempt));
        bool isLast = attempt == call.Attempts[^1], hasCommitted = effects.Contains(Effect.Committed);
        bool isToldWrongly = call.Told == Told.Committed
            ? isLast && effects.Contains(Effect.Absent)
            : call.Told == Told.RolledBack && hasCommitted;
        return attempt.MayBeLost ? null
            : hasCommitted && effects.Contains(Effect.Absent)
                ? $"Atomicity: the effects of {attempt} are {Describe(attempt)}."
            : hasCommitted && !isLast ? $"Once: {attempt} has committed, and the work was repeated."
            : isToldWrongly
                ? $"Answer: the caller of {attempt} was told {call.Told}, and its effects are {Describe(attempt)}."
            : (hasCommitted || (isLast && call.Told == Told.Committed))
                && attempt.Requests.Find(one => one.Violation is not null) is { } request
                ? $"{request.Violation}, and the attempt has committed."
            : null;
    }

    private List<Effect?> EffectsOf(Attempt attempt) => attempt.Rows.ConvertAll(EffectOf);

    private Effect? EffectOf((Server Server, long Id) row) =>
        _beforeRestore.TryGetValue(row, out Effect? before) ? before
        : row.Server.Storage.Tables["effects"].Rows.GetValueOrDefault($"{row.Id}") switch
        {
            { Committed: not null } => Effect.Committed,
            { Owner: not null } => Effect.Pending,
            _ => Effect.Absent,
        };

    /// <summary>The messages of one key get their order while that key is locked.</summary>
    private sealed record Message(Attempt Attempt, string? Key, long Order)
    {
        public bool IsDelivered { get; set; }
    }
}
