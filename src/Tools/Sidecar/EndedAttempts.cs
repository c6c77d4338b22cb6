namespace Ccr.Sidecar;

/// <summary>The outcomes of the most recent tokens whose work has ended. Work that comes late waits for them.</summary>
internal sealed class EndedAttempts(TimeProvider time)
{
    private const int ErrorChars = 300;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Task<ControlReply>> _byToken = new(StringComparer.Ordinal);
    private readonly Queue<(string Token, long Ended)> _inOrder = [];

    /// <summary>The error for late work. It is null after a commit, because the work is then ordinary.</summary>
    public static string? RefusalAfter(ControlReply outcome) => outcome.State == ControlReply.Committed ? null
        : $"This work belongs to a request or a run of transaction {outcome.Id} that has ended "
            + (outcome.State == ControlReply.Failed ? "without a commit" : "with an unknown outcome")
            + $". {outcome.Error} Start work that must outlive a transaction in an after-commit hook, or before it.";

    /// <summary>An outcome in a form that is small enough to be kept.</summary>
    public static ControlReply Shorten(ControlReply outcome) =>
        outcome.Error is { Length: > ErrorChars } error ? outcome with { Error = error[..ErrorChars] } : outcome;

    public void Add(string token, Task<ControlReply> outcome)
    {
        lock (_lock)
        {
            _byToken.Add(token, outcome);
            _inOrder.Enqueue((token, time.GetTimestamp()));
            Forget();
        }
    }

    public Task<ControlReply>? Find(string token)
    {
        lock (_lock)
        {
            Forget();
            return _byToken.GetValueOrDefault(token);
        }
    }

    private void Forget()
    {
        while (_inOrder.TryPeek(out (string Token, long Ended) oldest)
            && (_inOrder.Count > SidecarLimits.EndedTokens
                || time.GetElapsedTime(oldest.Ended) > SidecarLimits.EndedToken))
        {
            _byToken.Remove(_inOrder.Dequeue().Token);
        }
    }
}
