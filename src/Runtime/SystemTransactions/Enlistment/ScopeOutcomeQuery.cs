using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.SystemTransactions;

/// <summary>
/// Polls the manager for the outcome of an action, without a time limit. An unknown outcome must not be treated as a
/// rollback.
/// </summary>
internal sealed class ScopeOutcomeQuery(CcrTransactions owner, AtomicActionId action)
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LogEvery = TimeSpan.FromSeconds(60);

    /// <summary>Returns the outcome. Returns null if it can never be learned, and the scope then stays open.</summary>
    /// <param name="last">Why the outcome is unknown.</param>
    /// <param name="inDoubt">Ends the scope instead, if the manager has recorded damage in place of an outcome.</param>
    public async ValueTask<CcrOutcome?> AskAsync(string last, Action<CcrOutcomeUnknownException>? inDoubt = null)
    {
        TimeProvider time = owner.Options.Time;
        Backoff backoff = new(PauseMin, PauseMax, time);
        long? loggedAt = null;
        while (true)
        {
            if (loggedAt is null || time.GetElapsedTime(loggedAt.Value) > LogEvery)
            {
                loggedAt = time.GetTimestamp();
                owner.Log($"The outcome of {action} is unknown, and is being queried; its scope waits. {last}");
            }

            try
            {
                OutcomeIs response = await owner.Client.AskOutcomeAsync(
                    action, fromOutside: false, CancellationToken.None).ConfigureAwait(false);
                if (response.Outcome is Outcome.Committed or Outcome.RolledBack)
                {
                    owner.Log($"The outcome of {action} is known: {response.Outcome}.");
                    return response.Outcome == Outcome.Committed
                        ? CcrOutcome.Committed(response.Damages, asked: true)
                        : RolledBack.With(response.Damages);
                }

                if (inDoubt is not null && response is { Outcome: Outcome.Forgotten, Damages: [{ } damage, ..] })
                {
                    inDoubt(new(action, $"The outcome of {action} is unknown, with heuristic damage. {damage.Text}"));
                    return null;
                }
            }
            catch (CcrRefusedException e) when (e.Refusal.Code == RefusalCode.UnknownAction)
            {
                owner.Log($"The outcome of {action} is known: rolled back. {e.Message}");
                return RolledBack;
            }
            catch (CcrRefusedException e) when (e.Refusal.Code == RefusalCode.OutcomeForgotten)
            {
                owner.Log($"The outcome of {action} is no longer available, so its scope never completes: restart the "
                    + $"application. Its branches end as the manager decided. {e.Message}");
                return null;
            }
            catch (Exception e) when (e is CcrRefusedException or CcrManagerLostException)
            {
                last = e.Message;
            }
            catch (ObjectDisposedException)
            {
                owner.Log($"The outcome of {action} can no longer be queried, because the CcrClient was disposed of: "
                    + "its scope stays open. Dispose of the client after the scopes.");
                return null;
            }

            await backoff.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    private CcrOutcome RolledBack => CcrOutcome.RolledBack(
        new Refusal(RefusalCode.AssociationLost, $"The manager rolled {action} back."), asked: true);
}
