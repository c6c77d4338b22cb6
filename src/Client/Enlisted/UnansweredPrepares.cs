using Ccr.Common.Time;

namespace Ccr.Client;

/// <summary>
/// The branches whose PREPARE got no response. A server goes on with that statement after its connection is closed,
/// so a retry waits for it. Otherwise slow attempts would pile up there.
/// </summary>
internal sealed class UnansweredPrepares
{
    /// <summary>The timeout of the wait, for callers whose own timeout is not known.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly List<IApplicationBranch> _branches = [];

    public void Add(IApplicationBranch branch) => _branches.Add(branch);

    /// <summary>Returns false if the wait has timed out or was cancelled. It never throws.</summary>
    public async Task<bool> WaitAsync(TimeSpan timeout, TimeProvider time, CancellationToken cancellation)
    {
        using Deadline limit = new(timeout, time, cancellation);
        foreach (ISessionBranch branch in _branches.OfType<ISessionBranch>())
        {
            try
            {
                await Poll.UntilAsync(
                    async () => limit.Token.IsCancellationRequested
                        || !await branch.IsStillPreparingAsync(limit.Token).ConfigureAwait(false),
                    PollInterval, time, limit.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (limit.Token.IsCancellationRequested)
            {
                return false;
            }
        }

        return !limit.Token.IsCancellationRequested;
    }
}
