using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>No connection of a pool became free in time.</summary>
internal sealed class PoolTimeoutException(string message) : TimeoutException(message);

/// <summary>Classifies the error of a transaction. Libraries wrap errors, so inner exceptions count too.</summary>
internal static class TransientErrors
{
    private static readonly ConditionalWeakTable<Exception, object?> Marked = [];

    /// <summary>True for a serialization failure or a deadlock.</summary>
    public static bool IsConflict(Exception error) => Has(error, ErrorKind.Conflict);

    /// <summary>True for a lost connection, or a server that is temporarily unavailable.</summary>
    public static bool IsUnavailable(Exception error) =>
        Has(error, ErrorKind.Unavailable) || CausesOf(error).Any(static cause => Marked.TryGetValue(cause, out _));

    public static bool IsTransient(Exception error) => IsConflict(error) || IsUnavailable(error) || CausesOf(error).Any(
        static cause => cause is CcrException { IsTransient: true } or DbException { IsTransient: true }
            || IsWithoutPrimary(cause));

    /// <summary>Records that an error is transient whatever its code, as when its session is gone.</summary>
    public static void Mark(Exception error) => Marked.TryAdd(error, null);

    /// <summary>
    /// True for Npgsql's error that none of several hosts is a primary, as during a switchover. Npgsql caches that
    /// state, and the error has no code.
    /// </summary>
    private static bool IsWithoutPrimary(Exception error) =>
        error is DbException { InnerException: null, Message: "No suitable host was found." };

    /// <summary>True for the errors that follow in a branch after one of its statements has failed.</summary>
    public static bool IsFromFailedBranch(Exception error) => CausesOf(error).Any(
        static cause => cause is CcrRolledBackException or DbException { SqlState: "25P02" or "XAE07" });

    /// <summary>
    /// True if something may have committed, or a retry would use stale state. No option overrides this.
    /// </summary>
    public static bool ForbidsRetry(Exception error) =>
        AttemptVerdict.Of(FailedAttempt.Of(error)).Step == NextStep.NeverRetry;

    /// <summary>True if a request may have taken effect outside the transaction, or a part of it committed.</summary>
    public static bool HasEffectOutside(Exception error) => CausesOf(error).Any(
        static cause => cause is CcrDamageException or CcrRefusedException { Refusal.Code: RefusalCode.EffectOutside }
            or CcrRolledBackException { Outcome.Refusal.Code: RefusalCode.EffectOutside });

    /// <summary>True if a retry would add to an overload.</summary>
    public static bool IsOverload(Exception error) => CausesOf(error).OfType<PoolTimeoutException>().Any();

    /// <summary>True for a full pool, a server with too many sessions, and a driver's transient timeout.</summary>
    public static bool IsOfBusyDatabase(Exception error) => IsOverload(error) || (IsTransient(error)
        && CausesOf(error).Any(static cause => cause is TimeoutException || DatabaseErrors.IsSessionLimit(cause)));

    /// <summary>The message, with that of a database's error which a library such as EF Core has wrapped.</summary>
    public static string MessageOf(Exception error) => error is not (DbException or CcrException)
        && (CausesOf(error).FirstOrDefault(one => one is DbException)
            ?? error.InnerException as InvalidOperationException) is { } cause
            ? $"{error.Message} {cause.Message}"
            : error.Message;

    /// <summary>The error and all its inner exceptions.</summary>
    public static IEnumerable<Exception> CausesOf(Exception? error) => error switch
    {
        null => [],
        CcrRolledBackException => [error], // its outcome is known, whatever the driver's error suggests
        AggregateException all => all.InnerExceptions.SelectMany(CausesOf),
        _ => CausesOf(error.InnerException).Prepend(error),
    };

    private static bool Has(Exception error, ErrorKind kind) =>
        CausesOf(error).Any(cause => DatabaseErrors.KindOf(cause) == kind);
}
