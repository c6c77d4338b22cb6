using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// The delays between attempts of recovery: doubling, with jitter (ccr-standard.md 7). The core has no random source,
/// so the jitter comes from the action's name. Two actions get different delays, but two runs of one action get the
/// same.
/// </summary>
internal sealed class RecoveryBackoff(AtomicActionId action, LaneOptions options)
{
    private const int RespondedMsMax = 5_000;

    private int _tries;

    /// <summary>The next wait: between three quarters and five quarters of the doubled base.</summary>
    /// <param name="answered">
    /// True if the peer responded "retry later". The peer is then alive, and may know more in a moment. It sends no
    /// notification of that, so the delays stay short.
    /// </param>
    internal long NextMs(bool answered = false)
    {
        long step = (long)options.RecoverBackoffMsMin << Math.Min(_tries, 16);
        long most = answered ? Math.Min(RespondedMsMax, options.RecoverBackoffMsMax) : options.RecoverBackoffMsMax;
        long baseMs = Math.Min(step, most);
        uint salt = action.Suffix.StableHash() + ((uint)++_tries * 2654435761u);
        return (baseMs * 3 / 4) + (salt % (uint)Math.Max(1, baseMs / 2));
    }

    internal void Reset() => _tries = 0;
}
