using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Finds out whether a committed transaction's services have committed. The manager answers a Client that has branches
/// of its own at the decision, and lists the transaction until all other branches have confirmed.
/// </summary>
internal sealed class ServiceConfirmation(AtomicAction action, CommitCallbacks callbacks)
{
    /// <summary>A service usually confirms within a few milliseconds. The pauses add up to half a second.</summary>
    private const int PauseMaxMs = 256;

    /// <summary>False if they have not confirmed soon.</summary>
    public async Task<bool> WaitAsync()
    {
        for (int pause = 1; pause <= PauseMaxMs; pause *= 2)
        {
            if (await IsSettledAsync().ConfigureAwait(false))
            {
                return true;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(pause), action.Client.Time).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>True once they have confirmed, or the callbacks were dropped because that cannot be known.</summary>
    public async Task<bool> IsSettledAsync()
    {
        string why;
        try
        {
            Actions listed = await action.Client.Questions.AskAsync<Actions, AskActions>(
                reference => new(reference, action.Id, Held: false, 1), CancellationToken.None).ConfigureAwait(false);
            bool isLost = action.AtManager.Session.IsLost; // another manager may have answered
            if (!isLost && listed.Items.All(one => one.Damages.Count == 0))
            {
                return listed.Items.All(one => one.State == WirePhrases.EndedState);
            }

            why = isLost ? "The connection to the manager was lost." : "It has heuristic damage.";
        }
        catch (Exception e) when (e is IOException or CcrException or SessionLostException or ObjectDisposedException)
        {
            why = $"The manager cannot say whether its services have committed. {e.Message}";
        }

        await callbacks.Skip(why).ConfigureAwait(false);
        return true;
    }
}
