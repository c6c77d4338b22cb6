using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <content>
/// After a switchover, sessions still lead to the former primary, which is read-only by then. The write is retried, and
/// the pool drops its sessions.
/// </content>
internal sealed partial class XaBranch
{
    private static readonly TimeSpan InquiryTimeout = TimeSpan.FromSeconds(2);

    private bool _isOnFormerPrimary;

    /// <summary>The errors of MySQL and MariaDB say that the server is read-only.</summary>
    internal void NoteDemotion(Exception? error)
    {
        if (Stage == BranchStage.Active && !IsReadOnly && Where.TwoPhase is not null
            && TransientErrors.CausesOf(error).FirstOrDefault(DatabaseErrors.IsOfReadOnlyServer) is { } cause)
        {
            LeaveFormerPrimary(cause);
        }
    }

    /// <summary>PostgreSQL gives a read-only transaction the same error as a standby.</summary>
    private bool MayBeOfStandby(Exception error) => error is DbException { SqlState: "25006" } && !IsReadOnly
        && Where.TwoPhase is { HasAmbiguousReadOnlyError: true };

    /// <summary>
    /// Asks on another connection, because the failed transaction takes no query. A writable server that has the failed
    /// session proves that the program has chosen read-only. Without that proof, a retry is harmless.
    /// </summary>
    private async Task AskForDemotionAsync(Exception error)
    {
        // A session keeps the read-only default of its database after a reset. PostgreSQL 14 and later report it.
        bool isDefault = DriverTraits.ParameterOf(Inner, "default_transaction_read_only") == "on"
            && !TwoPhase!.IsWriteGuarded;

        // A pooler hides the session's number. A default of the role or the connection string is the program's choice.
        string query = $"""
            SELECT true FROM pg_catalog.pg_stat_activity
            WHERE {(Where.Sessions.Pins || ServerIds.Backend == 0
                ? "usename = session_user AND state = 'idle in transaction (aborted)'"
                : $"pid = {ServerIds.Backend}")}
                AND NOT pg_catalog.pg_is_in_recovery() AND EXISTS (SELECT FROM pg_catalog.pg_settings
                    WHERE name = 'default_transaction_read_only'
                        AND CASE setting WHEN 'on' THEN source IN ('client', 'user', 'database user')
                            ELSE {(isDefault ? "false" : "true")} END)
            """;
        using CancellationTokenSource deadline = new(InquiryTimeout, Where.Time);
        try
        {
            if (await DetachedTask.Run(() => OpenOtherAsync(deadline.Token)
                .UseAsync(other => Sql.ScalarAsync(other, query, deadline.Token))).ConfigureAwait(false) is true)
            {
                return;
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            // Connections fail during a switchover.
        }

        LeaveFormerPrimary(error);
    }

    private void LeaveFormerPrimary(Exception error)
    {
        _isOnFormerPrimary = true;
        TransientErrors.Mark(error);
        Where.Pool.Driver.Clear();
    }
}
