using Ccr.Client;

namespace Ccr.Messaging;

/// <summary>How an attempt of a message has ended.</summary>
internal enum AttemptEnd
{
    /// <summary>The transaction has committed.</summary>
    Handled,

    /// <summary>The message had taken effect earlier.</summary>
    Duplicate,

    /// <summary>A deadlock, a serialization failure, or EF Core's concurrency exception.</summary>
    Conflict,

    /// <summary>An unknown outcome, a lost connection, a full pool, or a failure before the handler.</summary>
    Interrupted,

    /// <summary>Another attempt would repeat an effect outside the transaction.</summary>
    EffectOutside,

    /// <summary>Any other error.</summary>
    Failed,
}

/// <summary>The result of one call of RunAsync for a message.</summary>
/// <param name="End">How the attempt has ended, judged by its error alone.</param>
/// <param name="Error">The error. Null if the message has taken effect.</param>
internal sealed record AttemptResult(AttemptEnd End, Exception? Error = null)
{
    public static AttemptResult Handled { get; } = new(AttemptEnd.Handled);

    public static AttemptResult Duplicate { get; } = new(AttemptEnd.Duplicate);

    /// <summary>How often RunAsync has run the work.</summary>
    public int Runs { get; init; } = 1;

    /// <summary>The attempt's dependencies that a probe has found down, or null.</summary>
    public Outage? Outage { get; init; }

    /// <summary>The run that was abandoned because it hangs. The task completes when the handler returns.</summary>
    public Task? Abandoned { get; init; }
}

/// <summary>The result of a probe that has found a dependency down.</summary>
/// <param name="Down">The dependencies that are down.</param>
/// <param name="Why">The message for the operator.</param>
internal sealed record Outage(IReadOnlyList<Need> Down, string Why);
