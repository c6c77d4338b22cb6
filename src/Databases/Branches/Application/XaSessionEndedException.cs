using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// A statement failed because its branch was rolled back. The message says why, and the inner exception is the
/// cause.
/// </summary>
public sealed class XaSessionEndedException(string message, Exception inner) : DbException(message, inner)
{
    /// <inheritdoc/>
    public override string? SqlState => State ?? (InnerException as DbException)?.SqlState;

    /// <summary>True if the transaction can be repeated: after a deadlock, or a takeover by another replica.</summary>
    public override bool IsTransient => MayRetry;

    internal bool MayRetry { get; init; }

    internal string? State { get; init; }
}
