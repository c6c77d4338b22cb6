using Ccr.ApplicationSimulation.Servers;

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
}

internal sealed record Attempt(Call Call, long Number)
{
    public string? Key { get; set; }

    /// <summary>0 without a message. Those of one key are numbered while the key is locked.</summary>
    public long Message { get; set; }

    public bool IsDelivered { get; set; }

    public override string ToString() => $"attempt {Number} of call {Call.Number}";
}

/// <summary>Compares what the application has done and was told with the databases and the broker.</summary>
internal sealed class Ledger(Action<string> fail)
{
    private readonly List<Call> _calls = [];
    private readonly List<Attempt> _attempts = [];
    private readonly Dictionary<(Server, long), Effect?> _beforeRestore = [];
    private readonly Dictionary<string, long> _lastOfKey = [];
    private long _messages;

    private enum Effect
    {
        Absent,
        Pending,
        Committed,
    }

    public Attempt? Undelivered =>
        _attempts.Find(one => one is { Message: > 0, IsDelivered: false } && IsCommitted(one));

    /// <summary>The attempts whose callers have been told of their commit.</summary>
    public List<Attempt> Returned =>
        [.. _calls.Where(call => call.Told == Told.Committed).Select(call => call.Attempts[^1])];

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

    public void Sent(Attempt attempt, string? key) => (attempt.Key, attempt.Message) = (key, ++_messages);

    public void Delivered(long number)
    {
        Attempt attempt = _attempts[(int)number - 1];
        if (!attempt.IsDelivered && !IsCommitted(attempt))
        {
            fail($"Outbox: the message of {attempt} has arrived, and its effects are {Describe(attempt)}.");
        }

        if (attempt is { IsDelivered: false, Key: { } key })
        {
            if (_lastOfKey.GetValueOrDefault(key) > attempt.Message)
            {
                fail($"Order: the message of {attempt} has arrived after a later one of its key.");
            }

            _lastOfKey[key] = attempt.Message;
        }

        attempt.IsDelivered = true;
    }

    /// <summary>True if a recent attempt has committed in this server, and not yet in another one.</summary>
    public bool IsHalfCommitted(Server server) => _attempts.TakeLast(6)
        .Any(one => EffectOf(one, server) == Effect.Committed && EffectsOf(one).Contains(Effect.Pending));

    /// <summary>A commit that the restore loses still counts. A branch that it removes has no outcome.</summary>
    public void BeforeRestore(Server server)
    {
        foreach (Attempt attempt in _attempts)
        {
            _beforeRestore[(server, attempt.Number)] =
                EffectOf(attempt, server) is not Effect.Pending and var effect ? effect : null;
        }
    }

    /// <param name="seen">The attempts that a reader has seen in each database.</param>
    /// <param name="returned">Those that had returned before its call.</param>
    public void CheckSnapshot(Dictionary<Server, HashSet<long>> seen, List<Attempt> returned)
    {
        foreach (Attempt attempt in _attempts)
        {
            List<Server> read = attempt.Call.Writes.FindAll(seen.ContainsKey);
            List<Server> missing = read.FindAll(one => !seen[one].Contains(attempt.Number));
            if (missing.Count > 0 && (missing.Count < read.Count || returned.Contains(attempt)))
            {
                fail($"Snapshot: {attempt} has committed, and a reader has not seen it in {missing[0].Database}.");
            }
        }
    }

    public void Check()
    {
        foreach (Attempt attempt in _attempts)
        {
            (Call call, List<Effect?> effects) = (attempt.Call, EffectsOf(attempt));
            bool isLast = attempt == call.Attempts[^1], hasCommitted = effects.Contains(Effect.Committed);
            if (hasCommitted && effects.Contains(Effect.Absent))
            {
                fail($"Atomicity: the effects of {attempt} are {Describe(attempt)}.");
            }
            else if (hasCommitted && !isLast)
            {
                fail($"Once: {attempt} has committed, and the work was repeated.");
            }
            else if (call.Told == Told.Committed ? isLast && effects.Contains(Effect.Absent)
                : call.Told == Told.RolledBack && hasCommitted)
            {
                fail($"Answer: the caller of {attempt} was told {call.Told}, and its effects are {Describe(attempt)}.");
            }
        }
    }

    private bool IsCommitted(Attempt attempt) => EffectsOf(attempt).TrueForAll(one => one == Effect.Committed);

    private List<Effect?> EffectsOf(Attempt attempt) => attempt.Call.Writes.ConvertAll(one => EffectOf(attempt, one));

    private string Describe(Attempt attempt) =>
        string.Join(", ", attempt.Call.Writes.Select(one => $"{EffectOf(attempt, one)} in {one.Database}"));

    private Effect? EffectOf(Attempt attempt, Server server) =>
        _beforeRestore.TryGetValue((server, attempt.Number), out Effect? before) ? before
        : server.Storage.Tables["effects"].Rows.GetValueOrDefault($"{attempt.Number}") switch
        {
            { Committed: not null } => Effect.Committed,
            { Owner: not null } => Effect.Pending,
            _ => Effect.Absent,
        };
}
