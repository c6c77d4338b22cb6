using Ccr.Common.Time;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// Tracks the heartbeats of the parts on the home, if the group has a backup. Replication asks it before it sends its
/// own heartbeat, or claims a pairing.
/// </summary>
/// <param name="parts">Each part of this generation; null for one that has no link.</param>
/// <param name="time">The clock.</param>
internal sealed class PartHeartbeats(Func<PartConnection?[]> parts, TimeProvider time)
{
    /// <summary>Called when a part's transfer to the backup has made progress.</summary>
    internal Action? Progressed { get; set; }

    /// <summary>False if a part has been silent for a while. The backup then gets no heartbeat.</summary>
    internal bool IsWhole =>
        parts().All(one => one is not null && time.GetElapsedTime(one.HeardAt) < PartLimits.SilenceLimit);

    internal void Heard(PartConnection connection, PartAlive alive)
    {
        connection.HeardAt = time.GetTimestamp();
        connection.WellAt = alive.HasManager ? connection.HeardAt : connection.WellAt;
        if (alive.Brings)
        {
            Progressed?.Invoke();
        }
    }

    /// <summary>
    /// Whether every part confirms soon that it and its manager run. Heartbeats already in flight do not count.
    /// </summary>
    internal Task<bool> AreWellAsync(CancellationToken cancellation)
    {
        long asked = time.GetTimestamp();
        return Poll.UntilAsync(
            () => parts().All(
                one => one is not null && time.GetElapsedTime(asked, one.WellAt) > PartLimits.HeartbeatInterval),
            PartLimits.SilenceLimit, PartLimits.PollInterval, time, cancellation);
    }
}
