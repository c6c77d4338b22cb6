using System.Data;
using Ccr.Client;

namespace Ccr;

/// <summary>The options of RunAsync.</summary>
public sealed record CcrRunOptions
{
    internal static CcrRunOptions Default { get; } = new();

    /// <summary>The isolation level in all databases. By default each database uses its own default.</summary>
    /// <exception cref="ArgumentOutOfRangeException">No supported database has this level.</exception>
    public IsolationLevel IsolationLevel
    {
        get;
        init => field = Enum.IsDefined(value) && value != IsolationLevel.Chaos
            ? value
            : throw new ArgumentOutOfRangeException(nameof(value), value, "No supported database has this level.");
    } = IsolationLevel.Unspecified;

    /// <summary>
    /// An attempt is rolled back if its commit has not begun after this time. It is not retried then. As for a
    /// TransactionScope, the default is TransactionManager.DefaultTimeout, and the limit is its MaximumTimeout.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative, and not infinite.</exception>
    public TimeSpan? Timeout
    {
        get;
        init => field = value is { } time ? TimeLimit.Checked(time, nameof(value)) : null;
    }

    /// <summary>
    /// How often the work is run again after a transient error. The default is 20. Unless it is set, at most three of
    /// these retries follow a service's timeout or refusal of load.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public int RetriesMax
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            (field, HasRetriesMax) = (value, true);
        }
    } = ClientLimits.RetriesMax;

    /// <summary>True if the program has set <see cref="RetriesMax"/>.</summary>
    internal bool HasRetriesMax { get; private init; }

    /// <inheritdoc cref="OutsideEffect.IsAccepted"/>
    internal bool IsOfConsumer { get; init; }

    /// <summary>An attempt that fails this long after the call is the last one. The default is 30 seconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative, and not infinite.</exception>
    public TimeSpan RetryTimeout
    {
        get;
        init => field = TimeLimit.Checked(value, nameof(value));
    } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Decides whether a failed attempt is retried. It gets the error, and whether Ccr would retry it. It is called
    /// only after a confirmed rollback: never after an unknown outcome, a partial commit or the caller's cancellation.
    /// It cannot repeat work that has had an effect outside the transaction.
    /// <see cref="RetriesMax"/> and <see cref="RetryTimeout"/> still apply.
    /// </summary>
    /// <example><c>ShouldRetry = (error, isTransient) => isTransient &amp;&amp; error is not InUse</c></example>
    public Func<Exception, bool, bool>? ShouldRetry { get; init; }

    /// <summary>
    /// If true, ReadAsync accepts a snapshot only if all of its databases but one were quiet, which a busy database
    /// rarely is. That also excludes the transactions of a coordinator that Ccr cannot detect. RunAsync ignores this
    /// option.
    /// </summary>
    public bool RequireQuietDatabases { get; init; }
}
