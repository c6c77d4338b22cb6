using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>Whether the parts of a group that has a backup are heard of, at its home.</summary>
/// <param name="parts">Each part of this life; null for one that has no link.</param>
/// <param name="time">The clock.</param>
internal sealed class PartsPulse(Func<Guest?[]> parts, TimeProvider time)
{
    /// <summary>Told when a part has made headway with the backup.</summary>
    internal Action? Brings { get; set; }

    /// <summary>False when one has been silent for a while: the backup is not told that the group runs then.</summary>
    internal bool IsWhole => parts().All(one => one is not null && time.GetElapsedTime(one.HeardAt) < PartLimits.Quiet);

    internal void Heard(Guest guest, PartAlive alive)
    {
        guest.HeardAt = time.GetTimestamp();
        guest.WellAt = alive.HasManager ? guest.HeardAt : guest.WellAt;
        if (alive.Brings)
        {
            Brings?.Invoke();
        }
    }

    /// <summary>Whether each says soon that it is there with its manager. What is on its way now is too old.</summary>
    internal async Task<bool> AreWellAsync(CancellationToken cancellation)
    {
        long asked = time.GetTimestamp();
        while (!parts().All(one => one is not null && time.GetElapsedTime(asked, one.WellAt) > PartLimits.AliveEvery))
        {
            if (time.GetElapsedTime(asked) > PartLimits.Quiet)
            {
                return false;
            }

            await Task.Delay(PartLimits.Look, time, cancellation).ConfigureAwait(false);
        }

        return true;
    }
}
