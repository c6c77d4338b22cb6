using Ccr.Protocol;

namespace Ccr.Resources.Xa;

/// <summary>The standbys of one primary that may be promoted, as its readings show them. It does no I/O.</summary>
internal sealed class StandbySet(string database, string howToGrant)
{
    private readonly List<KnownStandby> _all = [];

    /// <summary>
    /// The slots of ignored standbys. Such a slot does not show its standby's name while it is inactive.
    /// </summary>
    private readonly HashSet<string> _ignoredSlots = [];

    /// <summary>The position that all standbys have for which commits wait.</summary>
    public long Awaited { get; private set; } = long.MaxValue;

    /// <summary>The position that all standbys are known to have, including those that are left out.</summary>
    public long Confirmed { get; private set; } = long.MaxValue;

    /// <summary>True if the server has no standby, or waits for all of them itself.</summary>
    public bool NeedsNoWait { get; private set; } = true;

    /// <summary>True if the last reading has shown a standby that is declared harmless.</summary>
    public bool IgnoresAny { get; private set; }

    public bool IsEmpty => _all.Count == 0;

    /// <summary>The name by which the standby that is furthest behind can be declared.</summary>
    public string Slowest => _all.Where(one => one.Trouble == StandbyTrouble.None)
        .OrderBy(one => one.Last.Kind == ReceiverKind.Synchronous).ThenBy(one => one.Last.Position)
        .Select(one => NameOf(one.Last)).FirstOrDefault("NAME");

    /// <param name="reading">The new reading.</param>
    /// <param name="isIgnored">True for a standby whose promotion cannot lose a commit.</param>
    /// <param name="beganMs">When the reading was requested.</param>
    /// <param name="endedMs">When it has arrived.</param>
    public void Take(StandbyReading reading, Func<Receiver, bool> isIgnored, long beganMs, long endedMs)
    {
        IgnoresAny = reading.Receivers.Any(isIgnored);
        _all.RemoveAll(one => isIgnored(one.Last));
        Receiver[] connected = Array.FindAll(reading.Receivers, one => one.Kind != ReceiverKind.Missing);
        foreach (KnownStandby known in _all.Where(one => connected.All(now => now.Process != one.Last.Process)))
        {
            known.Miss(beganMs, endedMs);
        }

        foreach (Receiver now in connected)
        {
            KnownStandby? known = _all.Find(one => one.LeftAtMs is null && one.Last.Process == now.Process);
            if (now.Kind == ReceiverKind.Other || isIgnored(now))
            {
                _all.RemoveAll(one => one == known || one.Expected?.Slot == now.Slot);
                _ignoredSlots.UnionWith(isIgnored(now) ? [now.Slot] : []);
                continue;
            }

            // A standby that reconnects has a new process.
            known ??= _all.Find(one => one.Expected?.Slot == now.Slot)
                ?? _all.Find(one => one.LeftAtMs is not null && one.Last.Name == now.Name);
            if (known is null)
            {
                _all.Add(known = new KnownStandby(now));
            }

            known.Take(now, reading.Flushed, beganMs, endedMs);
        }

        TakeMissing(
            [.. reading.Receivers.Except(connected).Where(one => !isIgnored(one) && !_ignoredSlots.Contains(one.Slot))],
            beganMs, endedMs);

        // A receiver that has left without a position may have been any tool.
        _all.RemoveAll(one => one is { Expected: null, LeftAtMs: { } left }
            && (endedMs - left >= KnownStandby.ForgottenMs || one.Last.Position == 0));
        NeedsNoWait = _all.TrueForAll(one => one is { LeftAtMs: null, Last.Kind: ReceiverKind.Synchronous });
        (Awaited, Confirmed) = (long.MaxValue, long.MaxValue);
        foreach (KnownStandby one in NeedsNoWait ? [] : _all)
        {
            Awaited = one.Trouble == StandbyTrouble.None ? Math.Min(Awaited, one.Last.Position) : Awaited;
            Confirmed = Math.Min(Confirmed, one.Last.Position);
        }
    }

    /// <summary>Says which standbys are left out, and why. Null if there are none.</summary>
    public string? WhyLeftOut(long nowMs)
    {
        string[] reasons = NeedsNoWait ? [] :
        [
            .. _all.Where(one => one.Trouble != StandbyTrouble.None
                && (one.Expected is not null || !(nowMs - one.LeftAtMs >= KnownStandby.ForgottenMs)))
                .Select(Describe).Distinct(),
        ];
        return reasons.Length == 0 ? null : string.Join(' ', reasons);
    }

    /// <summary>The default application name does not tell standbys apart.</summary>
    private static string NameOf(Receiver one) =>
        Printable.Of(one is { Name: "" or "walreceiver", Slot: [_, ..] } ? one.Slot : one.Name);

    /// <summary>A standby stays while the server expects it. It is removed when the server has ceased to.</summary>
    private void TakeMissing(Receiver[] missing, long beganMs, long endedMs)
    {
        _all.RemoveAll(one => one is { LeftAtMs: not null, Expected: { } before }
            && missing.All(now => now.Slot != before.Slot));
        _all.ForEach(one => one.Expected = null);
        foreach (Receiver now in missing)
        {
            if (_all.Find(one => one.LeftAtMs is not null && one.Last.Slot == now.Slot) is not { } known)
            {
                _all.Add(known = new KnownStandby(now));
                known.Miss(beganMs, endedMs);
            }

            known.Expected = now;
        }
    }

    private string Describe(KnownStandby one)
    {
        string name = NameOf(one.Expected ?? one.Last);
        string why = (one.Expected ?? (one.LeftAtMs is null ? one.Last : null))?.Why ?? one.Trouble switch
        {
            StandbyTrouble.Unreadable => $"its position cannot be read. {howToGrant}",
            StandbyTrouble.Stuttering => "it has lately made commits wait for most of the time.",
            StandbyTrouble.Behind => "it has fallen behind, and has not caught up yet.",
            StandbyTrouble.Slow => $"it is usually more than {KnownStandby.SlowMs} ms behind.",
            _ => "it has disconnected.",
        };
        return $"Commits in {database} do not wait for the standby {name}, because {why} Its promotion can split "
            + $"transactions. If it is never promoted, {RiskList.HowToAcceptStandby(name)}.";
    }
}
