using System.Data.Common;
using System.Transactions;

namespace Ccr.Client;

/// <summary>No connection of a pool became free in time.</summary>
internal sealed class PoolTimeoutException(string message) : TimeoutException(message);

/// <summary>Classifies the error of a transaction. Libraries wrap errors, so inner exceptions count too.</summary>
internal static class TransientErrors
{
    /// <summary>True for a serialization failure or a deadlock.</summary>
    public static bool IsConflict(Exception error) => CausesOf(error).Any(
        static cause => cause is DbException { SqlState: "40001" or "40P01" } || IsSqlServerConflict(cause));

    public static bool IsTransient(Exception error) => IsConflict(error) || CausesOf(error).Any(
        static cause => cause is CcrException { IsTransient: true } or DbException { IsTransient: true }
            || IsWithoutPrimary(cause));

    /// <summary>
    /// Npgsql remembers that none of several hosts is a primary, as during a switchover. That error has no code.
    /// </summary>
    private static bool IsWithoutPrimary(Exception error) =>
        error is DbException { InnerException: null, Message: "No suitable host was found." };

    /// <summary>True for the errors that follow in a branch after one of its statements has failed.</summary>
    public static bool IsOfFailedBranch(Exception error) => CausesOf(error).Any(
        static cause => cause is CcrRolledBackException or DbException { SqlState: "25P02" or "XAE07" });

    /// <summary>True if something may have committed, or a retry would be wrong or add to an overload.</summary>
    public static bool ForbidsRetry(Exception error) => CausesOf(error).Any(static cause => cause
        is CcrOutcomeUnknownException or TransactionInDoubtException or DbException { SqlState: "40003" or "08007" }
        or CcrRolledBackException { Outcome.Damages.Count: > 0 } or PoolTimeoutException or StaleStateException);

    /// <summary>The error and all its inner exceptions.</summary>
    public static IEnumerable<Exception> CausesOf(Exception? error) => error switch
    {
        null => [],
        AggregateException all => all.InnerExceptions.SelectMany(CausesOf),
        _ => CausesOf(error.InnerException).Prepend(error),
    };

    /// <summary>SqlException sets neither SqlState nor IsTransient. Its Data has the error number.</summary>
    private static bool IsSqlServerConflict(Exception error) =>
        error is DbException && error.Data["HelpLink.EvtID"] is "1205" or "3960";
}
