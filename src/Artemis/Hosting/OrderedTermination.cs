using Ccr.Common.Time;

namespace Ccr.Artemis;

/// <summary>
/// Sends SIGTERM to a group's processes from the top down. A process with a handler may be a supervisor that stops its
/// workers in its own way. So the processes below it get their signal only when it has ended, or has taken too long.
/// </summary>
internal sealed class OrderedTermination
{
    private const int SigInt = 2, SigTerm = 15, SigCont = 18;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan SupervisorTimeout = TimeSpan.FromSeconds(30);

    /// <summary>A shell runs its trap only when its foreground command has ended.</summary>
    private static readonly TimeSpan ShellTimeout = TimeSpan.FromSeconds(2);

    private readonly List<Member> _members = [];

    /// <summary>Lists the processes. Those that start later belong to the shutdown, and get no signal.</summary>
    /// <param name="folders">The group, and the parts that this node has adopted.</param>
    internal OrderedTermination(IEnumerable<GroupFolder> folders)
    {
        foreach (GroupFolder folder in folders)
        {
            int[] first = folder.First is { } pid ? [pid] : [];
            Dictionary<int, Member> known = [];
            foreach (int one in first.Union(folder.Init is { } init ? ProcessTree.Below(init) : []))
            {
                if (ProcessStatus.OfLiving(one) is { } status)
                {
                    // Daemons and joined commands count as children of the first process.
                    Member? above = known.GetValueOrDefault(status.Parent)
                        ?? known.GetValueOrDefault(first.FirstOrDefault());
                    bool isForeground = above is { IsShell: true } && above.Pid == status.Parent
                        && !status.Ignores(SigInt);
                    _members.Add(known[one] = new Member(one, above, isForeground)
                    {
                        HasHandler = status.Catches(SigTerm),
                        IsShell = status["Name"] is "sh" or "dash" or "bash" || status["Name"].EndsWith(
                            ".sh", StringComparison.Ordinal),
                    });
                }
            }
        }
    }

    internal int Count => _members.Count;

    /// <summary>The first signals are sent before it returns. It completes when all have got theirs.</summary>
    internal Task RunAsync(TimeProvider time)
    {
        long began = time.GetTimestamp();
        return Poll.UntilAsync(SignalDue, PollInterval, time, CancellationToken.None);

        bool SignalDue()
        {
            TimeSpan elapsed = time.GetElapsedTime(began);
            foreach (Member member in _members.Where(one => !one.IsSignalled && IsDue(one, elapsed)))
            {
                member.Signal();
            }

            return _members.TrueForAll(one => one.IsSignalled || one.HasEnded());
        }
    }

    private static bool IsDue(Member member, TimeSpan elapsed) =>
        elapsed >= SupervisorTimeout || member.Above is not { } above
        || (above.IsSignalled && member.IsForeground && elapsed >= ShellTimeout)
        || (above.IsSignalled && (!above.HasHandler || above.HasEnded()))
        || (above.HasEnded() && IsDue(above, elapsed));

    private sealed record Member(int Pid, Member? Above, bool IsForeground)
    {
        private bool _hasEnded;

        internal required bool HasHandler { get; init; }

        internal required bool IsShell { get; init; }

        internal bool IsSignalled { get; private set; }

        /// <summary>It stays true, because another process may get the same ID.</summary>
        internal bool HasEnded() => _hasEnded = _hasEnded || ProcessStatus.OfLiving(Pid) is null;

        internal void Signal()
        {
            IsSignalled = true;
            if (!HasEnded() && Libc.kill(Pid, SigTerm) == 0 && ProcessStatus.OfLiving(Pid) is { IsStopped: true })
            {
                _ = Libc.kill(Pid, SigCont);
            }
        }
    }
}
