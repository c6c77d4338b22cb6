using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Messaging;

/// <summary>Classifies the error of a message's attempt. No error proves an outage: only a probe does.</summary>
internal static class AttemptErrors
{
    /// <summary>The only permanent error with this SQLSTATE is the timeout of PgBouncer's full pool.</summary>
    private const string PoolerError = "08P01";

    /// <summary>
    /// Classifies an error. If the handler has not begun, an unclassified error counts as an interruption.
    /// </summary>
    public static AttemptEnd EndOf(Exception error, bool hasBegun) =>
        TransientErrors.HasEffectOutside(error) ? AttemptEnd.EffectOutside
        : IsInterruption(error) ? AttemptEnd.Interrupted
        : IsConflict(error) ? AttemptEnd.Conflict
        : hasBegun ? AttemptEnd.Failed
        : AttemptEnd.Interrupted;

    /// <summary>
    /// True for an error whose cause may be over before a probe can see it. EF Core's retrying strategy also marks a
    /// statement's timeout as unavailable. That is no interruption, because a slow statement counts against its
    /// message.
    /// </summary>
    public static bool IsInterruption(Exception error) =>
        TransientErrors.IsOverload(error) || DatabaseErrors.IsRefusedWrite(error)
        || (TransientErrors.IsUnavailable(error) && !IsConflict(error) && !IsSlowStatement(error))
        || TransientErrors.CausesOf(error).Any(cause => cause is CcrOutcomeUnknownException
            or TransactionInDoubtException or CcrManagerLostException or StandbyException
            || DatabaseErrors.KindOf(cause) == ErrorKind.InDoubt || DatabaseErrors.IsSessionLimit(cause)
            || (cause is DbException { SqlState: PoolerError } && DatabaseErrors.KindOf(cause) == ErrorKind.Permanent)
            || (cause is CcrException { IsTransient: true } && !IsConflict(error)));

    /// <summary>EF Core's concurrency exception is a conflict here, because each attempt has a new context.</summary>
    private static bool IsConflict(Exception error) => TransientErrors.IsConflict(error)
        || TransientErrors.CausesOf(error).Any(cause => EfCoreNames.ConcurrencyError.IsTypeOf(cause)
            || cause is CcrRefusedException { Refusal.Code: RefusalCode.Deadlock }
                or CcrRolledBackException { Outcome.Refusal.Code: RefusalCode.Deadlock });

    private static bool IsSlowStatement(Exception error) =>
        !ConnectFailure.Is(error) && TransientErrors.CausesOf(error).OfType<TimeoutException>().Any();
}
