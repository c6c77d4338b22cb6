using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.SystemTransactions;

/// <summary>The options of <see cref="CcrTransactions"/>.</summary>
public sealed record CcrTransactionsOptions
{
    /// <summary>Receives log messages about unknown outcomes, heuristic damage and warnings.</summary>
    public Action<string>? Log { get; init; }

    /// <summary>Receives the same messages as <see cref="Log"/>, in the category "Ccr.Transactions".</summary>
    public ILoggerFactory? LoggerFactory { get; init; }

    /// <summary>
    /// With managed connections and <c>Decided</c>, a scope returns once the decision is durable. The next statement
    /// may not see the changes yet.
    /// </summary>
    public CloseAnswer Answer { get; init; } = CloseAnswer.Done;

    /// <summary>
    /// In assisted mode, a prepare phase that takes longer is rolled back. Zero or an infinite time disables the limit.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">It is another negative value, or more than 24 days.</exception>
    public TimeSpan PrepareTimeout
    {
        get;
        init
        {
            if (value != Timeout.InfiniteTimeSpan && (value < TimeSpan.Zero || value.TotalMilliseconds > int.MaxValue))
            {
                throw new ArgumentOutOfRangeException(
                    nameof(value), value, "The timeout of the first phase must be from 0 to 24 days, or infinite.");
            }

            field = value == TimeSpan.Zero ? Timeout.InfiniteTimeSpan : value;
        }
    } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// In assisted mode, the databases prepare and commit in parallel, unless another participant has enlisted. With
    /// false, they go in the order in which they enlisted.
    /// </summary>
    public bool DriversSideBySide { get; init; } = true;

    /// <summary>The clock for timeouts and delays.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>What the report of a timeout advises. The sidecar names its own option.</summary>
    internal string TimeoutAdvice { get; init; } =
        "Give the TransactionScope a longer timeout, or do less work in it. For RunAsync, set CcrRunOptions.Timeout.";

    /// <summary>False in the sidecar, which runs no code that could bypass its transactions.</summary>
    internal bool HasApplicationCode { get; init; } = true;
}
