using Ccr.ApplicationSimulation.Servers;

namespace Ccr.ApplicationSimulation.World;

/// <summary>
/// Requires a report for each split outside the window of ADR 0046, and forbids all others but those that the window
/// allows. It judges by the transactions and the files of the servers, and never by Ccr's proofs.
/// </summary>
internal sealed class LossCheck(Deployment world)
{
    public const int HeuristicDamage = 61;

    /// <summary>A process reports the loss of another one within this time.</summary>
    public const long ReportUs = 18_000_000;

    /// <summary>Stamps are a second apart. A write in the background needs less than the margin.</summary>
    private const long StampGapUs = 1_000_000, MarginUs = 100_000;

    private readonly List<Write> _writes = [];
    private readonly Dictionary<AsynchronousStandby, Absence> _absences = [];
    private readonly Dictionary<Server, long> _promotedAtUs = [];
    private readonly HashSet<string> _damaged = [];
    private Absence? _loss;
    private bool _isClosed, _isReported;

    public bool MayHaveLost => _loss is not null;

    /// <summary>A promoted server may have stopped before a process has read where its timeline begins.</summary>
    public bool HasHiddenTimeline { get; set; }

    /// <summary>Only that beginning and the process that has prepared a branch show that the standby had it.</summary>
    private bool MayDoubtBranch => HasHiddenTimeline || world.HasLostProcess;

    private long NowUs => world.Scheduler.NowUs;

    public void Wrote(Replica replica, Server server, Attempt attempt) =>
        _writes.Add(new(replica, server, attempt, NowUs));

    public void Leaves(Server server) => _absences[server.Follower!] = new(
        server, server.Follower! is { HasSlot: true } or { IsConnected: true },
        _promotedAtUs.GetValueOrDefault(server), NowUs);

    /// <summary>Call it before the primary stops.</summary>
    public void Promotes(Server server, Storage promoted)
    {
        Absence? absence = _absences.GetValueOrDefault(server.Follower!);
        if (absence is not null && promoted.Position < server.Storage.Position)
        {
            _loss = absence with { UntilUs = NowUs };
            world.Ledger.ExcuseAll();
        }

        HasHiddenTimeline |= _promotedAtUs.ContainsKey(server);
        _promotedAtUs[server] = NowUs;
    }

    /// <summary>No report is allowed from now on.</summary>
    public void Close() => _isClosed = true;

    /// <summary>The process that takes a log over repeats its reports.</summary>
    public void Damaged(string text)
    {
        if (!_damaged.Add(text[text.LastIndexOf(' ')..]))
        {
            return;
        }

        bool isOfProof = text.Contains("only carries this report", StringComparison.Ordinal);
        if (!_isClosed && _loss is { Server.Database: var name }
            && text.Contains(isOfProof ? $"A failover of {name} " : name, StringComparison.Ordinal))
        {
            _isReported = true;
        }
        else if (!_isClosed && MayDoubtBranch && text.Contains("unknown whether the branch", StringComparison.Ordinal))
        {
            world.Transcript.Count("report of a doubtful branch");
        }
        else
        {
            world.Scheduler.Fail($"Promotion: damage is reported, and nothing was lost. {text}");
        }
    }

    /// <summary>Call it when all reports are due. A call for an operator is no report.</summary>
    public void Judge()
    {
        List<Attempt> splits = world.Ledger.Excused;
        world.Transcript.Count($"{(splits is [] ? "no split" : "split")}, {(_isReported ? "reported" : "no report")}");
        if (!_isReported && _loss is { } loss
            && splits.Find(one => IsKnownFor(one, loss) || ProvesLoss(loss)) is { } split)
        {
            world.Scheduler.Fail($"Promotion: that of {loss.Server.Host} has split {split}, and nobody was told.");
        }
    }

    /// <summary>True if the server has shown the standby, or the process that wrote had seen it.</summary>
    private bool IsKnownFor(Attempt split, Absence loss) => loss.IsShown || _writes.Exists(
        lost => lost.Attempt == split && lost.Server == loss.Server
            && Commits(lost.Replica, loss)
                .Any(one => one.AtUs > loss.FollowsUs && one.Attempt.Call.ToldAtUs < loss.FromUs)
            && (!lost.Replica.Process.IsDead || lost.AtUs > loss.FromUs));

    /// <summary>
    /// Without a known standby, a lost commit that begins a second after the standby's end has a lost stamp. The next
    /// commit of that process proves it, if both this database and a named one have a decision table.
    /// </summary>
    private bool ProvesLoss(Absence loss) => _writes.Exists(first => first.Server == loss.Server
        && first.AtUs > loss.FromUs + StampGapUs && IsConfirmed(first)
        && !world.Plan.DecidesInLog && first.Replica.Application.Databases.FindAll(one => !one.IsTenant)
            is [_, _, ..] named && named.Exists(one => one.Name == loss.Server.Database)
        && Commits(first.Replica, loss).Any(next => next.AtUs > first.Attempt.Call.ToldAtUs + MarginUs
            && next.Attempt.Call.ToldAtUs + MarginUs < Math.Min(loss.UntilUs, first.Replica.EndedAtUs)));

    private IEnumerable<Write> Commits(Replica replica, Absence loss) =>
        _writes.Where(one => one.Replica == replica && one.Server == loss.Server && IsConfirmed(one));

    private static bool IsConfirmed(Write write) => write.Attempt is { MayBeLost: false, Call.Told: Told.Committed }
        && write.Attempt.Call.Attempts[^1] == write.Attempt;

    private sealed record Write(Replica Replica, Server Server, Attempt Attempt, long AtUs);

    /// <param name="Server">The standby's primary.</param>
    /// <param name="IsShown">The primary shows the standby while it receives nothing, as a sender or as a slot.</param>
    /// <param name="FollowsUs">When the primary before this one has stopped.</param>
    /// <param name="FromUs">When the standby has left.</param>
    /// <param name="UntilUs">When the primary has stopped.</param>
    private sealed record Absence(Server Server, bool IsShown, long FollowsUs, long FromUs, long UntilUs = 0);
}
