namespace Ccr.CcrManager.Lanes;

/// <summary>
/// The rate at which inputs reach a lane. At a high rate, batching them saves more time than the wait for a batch costs
/// (docs/internals/adr/0004).
/// </summary>
internal sealed class InputRate
{
    private static readonly TimeSpan s_window = TimeSpan.FromMilliseconds(ManagerLimits.FastPaceMs);

    private long _inputs;
    private DateTimeOffset _since;

    /// <summary>
    /// True if the last <see cref="ManagerLimits.FastPaceInputs"/> inputs came within
    /// <see cref="ManagerLimits.FastPaceMs"/>.
    /// </summary>
    public bool IsFast { get; private set; }

    /// <summary>Called at the end of each iteration of the lane's loop.</summary>
    /// <param name="inputs">How many inputs the lane has taken so far.</param>
    /// <param name="now">The time.</param>
    public void Took(long inputs, DateTimeOffset now)
    {
        bool enough = inputs - _inputs >= ManagerLimits.FastPaceInputs;
        bool hasExpired = now - _since > s_window;
        if (enough || hasExpired)
        {
            IsFast = enough && !hasExpired;
            (_inputs, _since) = (inputs, now);
        }
    }
}
