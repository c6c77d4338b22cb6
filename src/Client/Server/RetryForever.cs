using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Retries a call that must eventually succeed, because the branch is decided. It retries with backoff until the call
/// succeeds or the Server stops. Meanwhile the branch is kept, and its manager waits.
/// </summary>
internal sealed class RetryForever(CcrServerOptions options, CancellationToken stopping)
{
    /// <summary>
    /// Returns how the branch ended. Returns null if the Server stops first, which leaves the branch unchanged.
    /// </summary>
    public async ValueTask<BranchEnd?> RunAsync(
        string name, BranchSlot slot, Func<BranchContext, CancellationToken, ValueTask<BranchEnd>> call)
    {
        Backoff? backoff = null;
        while (true)
        {
            try
            {
                BranchEnd end = await call(slot.Context, CancellationToken.None).ConfigureAwait(false);

                // The manager closes the session of a Server that hands over a branch of its own.
                return end is not { Outcome: DoneOutcome.HandedOver } ? end : throw new InvalidOperationException(
                    "A resource cannot return BranchEnd.HandedOver, which is only for enlisted branches.");
            }
            catch (Exception e)
            {
                options.Lines.Warn($"{options.Name}: {name} of {slot.Context} failed and is retried: {e}");
            }

            try
            {
                backoff ??= new Backoff(ClientLimits.PauseMin, ClientLimits.PauseMax, options.Time);
                await backoff.WaitAsync(stopping).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return null;
            }
        }
    }
}
