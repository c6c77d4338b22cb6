using Ccr.ApplicationSimulation.Driver;
using Ccr.ApplicationSimulation.Servers;

namespace Ccr.ApplicationSimulation.World;

/// <summary>What takes the place of a primary.</summary>
internal enum Promotion
{
    /// <summary>Its only standby, which is synchronous.</summary>
    OnlyStandby,

    /// <summary>The synchronous one of two standbys. The operator has declared that.</summary>
    DeclaredStandby,

    /// <summary>The other one of two standbys, which lacks the latest branch.</summary>
    LaggingStandby,

    /// <summary>A backup of a server that had one synchronous standby.</summary>
    Backup,
}

/// <summary>
/// Kills a primary during a commit, and promotes another server some seconds later. A promotion that loses nothing must
/// need no person, and must leave no caller in doubt. One that loses a branch must be reported.
/// </summary>
internal sealed class Promotions(Deployment world, Promotion kind)
{
    private const int HeuristicDamage = LossCheck.HeuristicDamage, LosslessFailover = 1198;

    private readonly HashSet<string> _committing = [];
    private long _dueUs = 9_000_000;
    private Storage? _old;
    private bool _hasLostBranch, _hasDamage;

    private Random Random => world.Random;

    private bool IsLossless => kind is Promotion.OnlyStandby or Promotion.DeclaredStandby;

    /// <summary>Null once a branch that was lost has been reported.</summary>
    public string? WhyUnreported => _hasLostBranch && !_hasDamage ? "a branch is lost, and nobody was told" : null;

    public void Logged(int id)
    {
        _hasDamage |= id == HeuristicDamage;
        if (id == HeuristicDamage && IsLossless)
        {
            world.Scheduler.Fail("Promotion: damage is reported, and nothing was lost.");
        }

        if (id == LosslessFailover && _hasLostBranch)
        {
            world.Scheduler.Fail("Promotion: the failover is called lossless, and a branch was lost.");
        }
    }

    /// <summary>A one-phase commit whose server has answered nothing has no ID by which it could be found.</summary>
    public void Answered(Call call)
    {
        if (call.Told == Told.Unknown && IsLossless
            && (call.Writes.Count > 1 || _committing.Contains($"{call.Attempts[^1].Number}")))
        {
            world.Scheduler.Fail($"Promotion: the outcome of call {call.Number} is unknown, and nothing was lost.");
        }
    }

    /// <summary>Returns what happens at the server instead of the statement.</summary>
    public Action AtStatement(Link link, Request request, Action execute) =>
        !world.HasFaults || _hasLostBranch ? execute
        : IsLossless ? () => Interrupt(link, request, execute)
        : link.Server == world.Servers[1] ? () => Lose(link.Server, request.Text, execute)
        : execute;

    private void Interrupt(Link link, Request request, Action execute)
    {
        bool commits = request.Text.Contains("COMMIT", StringComparison.Ordinal);
        string[] attempts = !commits || link.Session is not { IsClosed: false, HasTransaction: true } session ? []
            : [.. session.Transaction.Rows.Where(row => row.Table.Name == "effects").Select(row => row.Key)];
        if (commits && world.Scheduler.NowUs >= _dueUs && Random.Chance(0.5))
        {
            _dueUs = long.MaxValue;
            if (Random.Chance(0.4))
            {
                link.Server.StallStandby();
                world.After(5_000, Kill);
            }
            else
            {
                request.Answered = Kill;
            }
        }

        execute();
        _committing.UnionWith(request.Results.Count > 0 ? attempts : []);

        // Databases on one cluster fail over together.
        void Kill() => (Random.Chance(0.3) ? world.Servers : [link.Server]).ForEach(one => Replace(one, null));
    }

    /// <summary>The next branch is prepared and decided, and the promoted server has never had it.</summary>
    private void Lose(Server server, string statement, Action execute)
    {
        bool isDue = world.Scheduler.NowUs >= _dueUs;
        if (isDue && statement.Contains("COMMIT PREPARED", StringComparison.Ordinal) && _old is { } old
            && server.Storage.Prepared is [var branch] && branch.Id >= old.NextId
            && branch.Rows.Any(row => row.Table.Name == "effects"))
        {
            _hasLostBranch = true;
            world.Ledger.ExcuseAll();
            Replace(server, old);
            return;
        }

        bool isKept = kind == Promotion.Backup
            ? _old is null && server.Storage.Prepared is []
            : statement.Contains("PREPARE TRANSACTION", StringComparison.Ordinal);
        _old = isKept ? server.Storage.Copy() : _old;
        if (kind == Promotion.Backup && isKept)
        {
            server.Storage.Position++; // every later look shows a write that the backup lacks
            _dueUs = world.Scheduler.NowUs + 12_000_000;
        }

        execute();
    }

    /// <summary>Other programs commit on the new primary, with all transaction IDs that it has not heard of.</summary>
    private void Replace(Server server, Storage? promoted)
    {
        long assigned = server.Storage.NextId;
        world.Transcript.Event(server.Host, "fault Promotion");
        server.Crash();
        world.After(Random.Seconds(2, 7), () =>
        {
            world.ChangesHistory(server, "failover");
            server.FailOver(promoted);
            while (server.Storage.NextId <= assigned)
            {
                server.Storage.CommittedIds.Add(server.Storage.NextId++);
            }

            _dueUs = world.Scheduler.NowUs + Random.Seconds(11, 13);
        });
    }
}
