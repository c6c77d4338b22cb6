using System.Globalization;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>A branch whose outcome this process has carried out.</summary>
/// <param name="Action">Its transaction.</param>
/// <param name="Name">Its prepared name, or the GUID of an assisted scope. Empty if it was not prepared.</param>
/// <param name="Commits">The outcome.</param>
/// <param name="Replication">The write without which a committed branch is lost.</param>
internal readonly record struct EndedBranch(AtomicActionId Action, string Name, bool Commits, Replication Replication)
{
    public DateTimeOffset At { get; init; }

    public bool MayBeLost => Commits && Replication.MayBeLost;
}

/// <summary>
/// The latest branches that this process has ended in one database. After a failover they show which transactions are
/// lost, and how a branch that is prepared again has to end (ADR 0046).
/// </summary>
internal sealed class EndedBranches(string database, TimeProvider time)
{
    /// <summary>More than the IDs that a client holds in leases. The manager finishes the branches of others.</summary>
    private const int RecentMax = 1_024;

    private const int SamplesMax = 512, NamedMax = 40;

    /// <summary>A decision is kept for twice as long, and is then deleted without a standby that is left out.</summary>
    private const int DecisionMs = 60_000;

    private static readonly TimeSpan SampleGap = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly Queue<EndedBranch> _recent = [];

    /// <summary>Some older commits, at a growing distance. They date the beginning of a long loss.</summary>
    private readonly List<EndedBranch> _samples = [];

    private EndedBranch _lastCommit;
    private Reign? _reign;
    private long? _endedAtMs;
    private (long Position, long AtMs, bool IsRecorded)? _unconfirmed;

    /// <summary>When the manager last recorded a loss of these branches.</summary>
    public DateTimeOffset ReportedAt { get; private set; }

    /// <summary>True while a standby may lack the end of a branch.</summary>
    public bool IsUnconfirmed
    {
        get
        {
            lock (_lock)
            {
                return _endedAtMs is not null || _unconfirmed is not null;
            }
        }
    }

    public void Add(EndedBranch branch)
    {
        lock (_lock)
        {
            branch = branch with { At = time.GetUtcNow() };
            _endedAtMs = branch.Name.Length > 0 ? time.NowMs() : _endedAtMs;
            _lastCommit = branch is { Commits: true, Name: [_, ..] } ? branch : _lastCommit;
            Append(branch);
        }
    }

    /// <summary>Takes the positions of a reading.</summary>
    /// <param name="reign">The server's timeline.</param>
    /// <param name="flushed">The primary's position.</param>
    /// <param name="confirmed">The position that all standbys have.</param>
    /// <param name="beganMs">When the reading began.</param>
    public void TakeReading(Reign reign, long flushed, long confirmed, long beganMs)
    {
        lock (_lock)
        {
            (_unconfirmed, _reign) = (reign == _reign ? _unconfirmed : null, reign);
            if (_endedAtMs < beganMs)
            {
                (_unconfirmed, _endedAtMs) = ((flushed, beganMs, false), null);
            }

            if (_unconfirmed is not { } end || end.Position <= confirmed)
            {
                _unconfirmed = null;
            }
            else if (!end.IsRecorded && beganMs - end.AtMs >= DecisionMs && _lastCommit.Replication.Reign == reign)
            {
                // The standby may have the branch prepared, and recovery would soon find no decision for it.
                _unconfirmed = end with { IsRecorded = true };
                Append(_lastCommit with { Replication = new(reign, end.Position, IsRead: true, IsComplete: false) });
            }
        }
    }

    /// <summary>Whether the branch of this name has committed. Null if it is not among the latest ones.</summary>
    public bool? OutcomeOf(string name)
    {
        lock (_lock)
        {
            return _recent.Where(one => one.Name == name).Select(one => (bool?)one.Commits).FirstOrDefault();
        }
    }

    /// <summary>The timeline of a promoted server that certainly got a transaction's branches, or null.</summary>
    public int? KeptOn(AtomicActionId action)
    {
        lock (_lock)
        {
            return _recent.Where(one => one.Commits && one.Action.Equals(action)).Select(one => one.Replication.KeptOn)
                .Distinct().ToArray() is [var timeline] ? timeline : null;
        }
    }

    /// <summary>Describes the commits that a failover may have lost. Null if there are none.</summary>
    public Loss? FindLoss()
    {
        lock (_lock)
        {
            EndedBranch[] lost = [.. _samples.Concat(_recent).Where(one => one.MayBeLost)];
            return lost.Length == 0 ? null : new Loss(lost, Describe(lost));
        }
    }

    /// <summary>The manager has recorded the loss. The outcomes stay, because a lost commit may be prepared.</summary>
    public void Forget(Loss loss)
    {
        lock (_lock)
        {
            HashSet<EndedBranch> reported = [.. loss.Branches];
            EndedBranch[] left =
                [.. _recent.Select(one => reported.Contains(one) ? one with { Replication = default } : one)];
            _recent.Clear();
            Array.ForEach(left, _recent.Enqueue);
            _samples.RemoveAll(reported.Contains);
            ReportedAt = time.GetUtcNow();
        }
    }

    public static string TextOf(DateTimeOffset at) => at.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    private void Append(EndedBranch branch)
    {
        _recent.Enqueue(branch);
        if (_recent.Count > RecentMax && _recent.Dequeue() is { Commits: true } old
            && (_samples is not [.., var last] || old.At - last.At >= SampleGap || (old.MayBeLost && !last.MayBeLost)))
        {
            _samples.Add(old);
            if (_samples.Count > SamplesMax)
            {
                int index = 0;
                _samples.RemoveAll(_ => index++ is < SamplesMax / 2 and var at && at % 2 == 1);
            }
        }
    }

    private string Describe(EndedBranch[] lost)
    {
        // Commits between two samples are not known. The loss has begun after the last sample that was kept.
        int first = _samples.FindIndex(one => one.MayBeLost);
        bool hasGaps = first >= 0 || (_samples.Count > 0 && _recent.Peek().MayBeLost);
        DateTimeOffset from = !hasGaps ? lost.Min(one => one.At)
            : _samples[first < 0 ? _samples.Count - 1 : Math.Max(0, first - 1)].At;
        string[] actions = [.. lost.Select(one => one.Action.ToString()).Distinct()];
        return $"A failover of {database} or a restore has left a server that is behind. The transactions that this "
            + $"process committed from {TextOf(from)} to {TextOf(lost.Max(one => one.At))} UTC may be missing there, "
            + "while other databases keep them and their messages were sent. Compare the data. They include "
            + string.Join(", ", actions.Take(NamedMax))
            + (actions.Length > NamedMax ? $", and {actions.Length - NamedMax} more." : ".");
    }

    internal sealed record Loss(EndedBranch[] Branches, string Text);
}
