using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>Polls the manager, with backoff, until it reports the outcome of an action.</summary>
internal sealed class OutcomeQuery(
    CcrClient client, AtomicActionId action, ManagerIdentity manager, TimeSpan timeout, TimeProvider time)
{
    public async Task<CcrOutcome> AskAsync(CancellationToken cancellation)
    {
        using CancellationTokenSource limit = new(timeout, time);
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        string status = "The manager has not been reached yet.";
        try
        {
            Backoff backoff = new(ClientLimits.PauseMin, ClientLimits.PauseMax, time);
            while (true)
            {
                (CcrOutcome? outcome, status) = client.Host is { Database: not null } host
                    ? QueryHost(host)
                    : await QueryOnceAsync(linked.Token).ConfigureAwait(false);
                if (outcome is not null)
                {
                    return outcome;
                }

                await backoff.WaitAsync(linked.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException e)
        {
            string why = cancellation.IsCancellationRequested
                ? "The wait was cancelled."
                : $"The manager was queried for {timeout.TotalSeconds:0} s.";
            throw Unknown($"{why} {status}", e);
        }
    }

    /// <summary>
    /// Queries the embedded manager's host. The session broke because that manager ended, and the next manager may have
    /// another log.
    /// </summary>
    private (CcrOutcome? Outcome, string Status) QueryHost(IManagerHost host) => host.OutcomeOf(manager, action) switch
    {
        null => (null, "The manager is still stopping."),
        Outcome.Committed => (CcrOutcome.Committed([], asked: true), ""),
        Outcome.RolledBack => (RolledBack("The manager ended before it had written a decision.", []), ""),
        _ => throw new CcrOutcomeUnknownException(
            action,
            $"The outcome of {action} is unknown: the database {host.Database} did not confirm the decision, and may "
            + "have stored it. The replica that takes over the log finishes the transaction.")
        {
            Database = host.Database,
        },
    };

    private async Task<(CcrOutcome? Outcome, string Status)> QueryOnceAsync(CancellationToken cancellation)
    {
        try
        {
            OutcomeIs response = await client.AskOutcomeAsync(action, fromOutside: false, cancellation)
                .ConfigureAwait(false);
            return response.Outcome switch
            {
                Outcome.Committed => (CcrOutcome.Committed(response.Damages, asked: true, response.IsUnconfirmed), ""),
                Outcome.RolledBack => (RolledBack("The manager rolled it back.", response.Damages), ""),
                Outcome.Forgotten when response.Damages is [{ } damage, ..] =>
                    throw Unknown($"That is recorded as heuristic damage. {damage.Text}", null),
                Outcome.Forgotten => throw Unknown("The manager has forgotten the outcome.", null),
                _ => (null, "It is not decided yet."),
            };
        }
        catch (CcrRefusedException e) when (e.Refusal.Code == RefusalCode.UnknownAction)
        {
            return (RolledBack(e.Refusal.Text, []), "");
        }
        catch (CcrRefusedException e) when (e.Refusal.Code == RefusalCode.OutcomeForgotten)
        {
            throw Unknown(e.Refusal.Text, e);
        }
        catch (CcrRefusedException e)
        {
            return (null, e.Message);
        }
        catch (CcrManagerLostException e)
        {
            return (null, e.Message);
        }
        catch (ObjectDisposedException e)
        {
            throw Unknown("The Client was disposed of.", e);
        }
    }

    private static CcrOutcome RolledBack(string why, IReadOnlyList<Damage> damages) => CcrOutcome.RolledBack(
        new Refusal(
            RefusalCode.AssociationLost,
            $"The connection to the manager was lost during the commit, and the transaction did not commit. {why}"),
        damages, asked: true);

    private CcrOutcomeUnknownException Unknown(string why, Exception? inner) => new(
        action, $"The commit of {action} was requested, and its outcome is unknown: it may have committed. "
            + $"{why}", inner);
}
