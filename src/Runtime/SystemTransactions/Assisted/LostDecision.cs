using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// A database was asked to decide, and its answer was lost. What stands in its table counts, and what does not stand
/// there never will: whoever asks makes sure of it (ADR 0012). But then the decision may have been carried out by the
/// manager, and forgotten: only if a branch is still prepared, it was not.
/// </summary>
internal sealed class LostDecision(CcrTransactions owner, AssistedWork work)
{
    private readonly XaDatabase _decider = work.Databases.Decider!;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(2);

    /// <summary>Asks for as long as it takes: unknown is not no.</summary>
    /// <exception cref="CcrOutcomeUnknownException">It cannot be known any more; nothing is left to end.</exception>
    public async ValueTask<CcrOutcome> AskAsync(string last)
    {
        owner.Log($"The decision of {_decider.Name} about {work.Action.Id} is unknown, and is being queried; its scope "
            + $"waits. {last}");
        Backoff backoff = new(PauseMin, PauseMax, owner.Options.Time);
        while (true)
        {
            try
            {
                if (await SettleAsync().ConfigureAwait(false))
                {
                    return CcrOutcome.Committed([], asked: true);
                }

                AssistedVote now = work.Ask(isDecidedHere: false);
                if (now.Found.Values.Any(numbers => numbers.Count > 0))
                {
                    return CcrOutcome.RolledBack(
                        new Refusal(RefusalCode.Timeout, ErrorMessages.NotDecided(_decider.Name)), asked: true);
                }

                if (now.HasAnswers)
                {
                    throw new CcrOutcomeUnknownException(
                        work.Action.Id, $"{_decider.Name} is the deciding database of {work.Action.Id}, and no longer "
                        + "has its decision: no branch is prepared any more.")
                    {
                        Database = _decider.Name,
                    };
                }
            }
            catch (Exception e) when (XaDialect.IsOfDriver(e))
            {
                // It is out of reach: again, after a pause.
            }

            await backoff.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    private Task<bool> SettleAsync() => _decider.Source.OpenConnectionAsync().UseAsync(
        other => _decider.Standbys.ConfirmAsync(other, DecisionTable.SettleAsync(other, work.Name), default));
}
