using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// Detects a copied log. A manager assigns each name once. So a database that already has a transaction's branch, or
/// its commit decision, shows that a copy of the log has assigned the same name (ADR 0019). The manager is then
/// notified, so that it stops.
/// </summary>
internal static class TakenNames
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(10);

    /// <summary>Reports a copy if the error shows that it has a branch of this name. Otherwise returns null.</summary>
    public static async Task<Refusal?> OfBranchAsync(
        AtomicAction? action, XaDatabase database, DbConnection connection, string branch, Exception? error) =>
        action is not null && error is DbException serverError && database.TwoPhase is { } dialect
        && await dialect.IsNameTakenAsync(connection, branch, serverError).ConfigureAwait(false)
            ? await ReportAsync(action, database, $"another copy of the log has the branch {branch}")
                .ConfigureAwait(false)
            : null;

    /// <summary>
    /// Returns why a decision was rejected as a duplicate. Returns null if the decision has no row: the duplicate was
    /// then the application's own, in a deferred constraint.
    /// </summary>
    public static async Task<Refusal?> OfDecisionAsync(AtomicAction? action, XaDatabase database, Guid key)
    {
        bool? isCommitted;
        try
        {
            isCommitted = await database.Source.OpenConnectionAsync()
                .UseAsync(connection => database.Decider.Store.ReadAsync(connection, key)).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            return null; // the transaction is rolled back in any case
        }

        return isCommitted switch
        {
            true when action is not null =>
                await ReportAsync(action, database, $"another copy of the log has committed {action.Id}")
                    .ConfigureAwait(false),
            false => DecisionTable.Fenced,
            _ => null,
        };
    }

    /// <summary>
    /// Reports the copy to the manager. This precedes the rollback, in which the manager would end the other copy's
    /// branches.
    /// </summary>
    private static async Task<Refusal> ReportAsync(AtomicAction action, XaDatabase database, string evidence)
    {
        Refusal why = new(RefusalCode.StaleIdentity,
            $"The log of {action.Manager.Node} is a copy, and {evidence}. A log directory must not be copied.");
        ManagerSession session = action.AtManager.Session;
        if (session.IsLost)
        {
            return why;
        }

        using CancellationTokenSource deadline = new(WaitMax, action.Client.Time);
        try
        {
            ScanDatabases report = new(session.NextReference()) { Database = database.Name, CopyEvidence = evidence };
            await action.Client.RequestAsync(session, report, deadline.Token).ConfigureAwait(false);
        }
        catch (SessionLostException)
        {
            // A manager that stops ends its sessions.
        }
        catch (Exception e) when (e is CcrException or OperationCanceledException)
        {
            action.Client.Log($"{why.Text} Stop its manager, which this program could not do. {e.Message}");
        }

        return why;
    }
}
