using System.Data.Common;
using System.Text.RegularExpressions;
using Ccr.ApplicationSimulation.Driver;
using Ccr.ApplicationSimulation.Servers;
using Ccr.ApplicationSimulation.Sql;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.ApplicationSimulation.World;

/// <summary>
/// Compares the end of each prepared branch with what ccrctl would have said just before it. The check reads the
/// servers outside the simulated network, so it takes no time.
/// </summary>
internal static partial class OutcomeCheck
{
    private static readonly DatabaseKinds Kinds = new();

    /// <summary>Returns the check that belongs before the request's execution, or null.</summary>
    public static Action? Before(Deployment world, Link link, Request request) =>
        Ending().Match(request.Text) is { Success: true } end
            ? () => Compare(world, link, end.Groups["name"].Value, commits: end.Groups["verb"].Value == "COMMIT")
            : world.Failovers is not null && request.Text.Contains("PREPARE ", StringComparison.Ordinal)
            ? () => CheckForgetting(world)
            : null;

    /// <summary>A decision has to stay while a standby has its branch prepared.</summary>
    private static void CheckForgetting(Deployment world)
    {
        foreach (Transaction prepared in world.Servers.SelectMany(server => server.Follower!.Received.Prepared.Where(
            one => server.Storage.CommittedIds.Contains(one.Id) && HasWritten(one))))
        {
            if (KindOf(prepared.Name!, world.Servers) is OutcomeKind.NoCommit)
            {
                world.Scheduler.Fail($"Replication: a standby has {prepared.Name} prepared, and its decision is gone.");
            }
        }
    }

    private static bool HasWritten(Transaction branch) => branch.Rows.Any(row => row.Table.Name != Storage.Locks);

    private static OutcomeKind KindOf(string name, List<Server> servers)
    {
        PreparedBranch branch = StoreBranches.Named(name);
        SlotRecords? slot = servers.Select(server => SlotOf(server, branch)).FirstOrDefault(one => one is not null);
        OutcomeKind kind = BranchOutcome.Of(branch.Managed!.Action, [branch], slot, DecisionsIn(servers)).Kind;
        return kind == OutcomeKind.Caller ? OutcomeKind.NoCommit : kind; // this check has read the caller's database
    }

    private static void Compare(Deployment world, Link link, string name, bool commits)
    {
        // A branch that has written nothing is committed without a decision.
        List<Server> servers = [.. world.Servers.Take(world.Plan.Databases.Count)];
        if (link.Session is not { IsClosed: false } || !servers.Contains(link.Server)
            || link.Server.Storage.Prepared.Find(one => one.Name == name) is not { } prepared
            || !HasWritten(prepared))
        {
            return;
        }

        if (commits && world.Failovers is not null
            && KindOf(name, servers.ConvertAll(one => one.With(one.Follower!.Received))) is OutcomeKind.NoCommit)
        {
            world.Scheduler.Fail($"Replication: {name} is committed before the standbys have its decision.");
        }

        // A standby that was left out can lose a decision, or bring back a branch whose decision is forgotten.
        if (world.Leaving is not null)
        {
            return;
        }

        OutcomeKind kind = KindOf(name, servers);
        string end = commits ? "committed" : "rolled back";
        world.Transcript.Count($"outcome {kind}, {end}");

        // An older server can bring back a committed branch whose decision is forgotten.
        bool mayBeOlder = world.Plan is { Scenario: Scenario.Restore } or { Promotion: Promotion.LaggingStandby };
        if (commits ? kind is OutcomeKind.NoCommit or OutcomeKind.LostStart && !mayBeOlder
            : kind is OutcomeKind.DatabaseCommit or OutcomeKind.LogCommit)
        {
            world.Scheduler.Fail($"Prediction: ccrctl would say {kind} of {name}, and it is {end}.");
        }
    }

    private static Dictionary<Guid, string> DecisionsIn(List<Server> servers) => (
        from server in servers
        from table in server.Storage.Tables.Values
        where table.Name is "ccr.decisions" or "ccr_decisions"
        from row in table.Committed
        where Values.IsTrue(row[1])
        select (Key: Guid.Parse(Values.Text(row[0])!), server.Database)).DistinctBy(one => one.Key).ToDictionary();

    private static SlotRecords? SlotOf(Server server, PreparedBranch branch)
    {
        StoreSql sql = Kinds.Find(server.IsPostgreSql ? "postgresql" : "mysql")!.Store!;
        return server.Storage.Tables.ContainsKey(sql.Slots)
            && Read(server, $"SELECT {SlotRow.Columns}, 0, {SlotRow.Details} FROM {sql.Slots}", SlotRow.Read)
                .Find(one => StoreBranches.EpochOf(branch, one.Log) is not null) is { } slot
            ? new(slot, FrozenLogs.LiveRecordsOf(slot, slot.FirstPosition == 0 ? []
                : Read(server, sql.BatchesOf(slot), row => (row.GetInt64(0), (byte[])row.GetValue(1)))))
            : null;
    }

    private static List<T> Read<T>(Server server, string query, Func<DbDataReader, T> read)
    {
        Request request = new(query, new Dictionary<string, object?>());
        Session session = server.IsPostgreSql ? new PostgreSqlSession(server) : new MariaDbSession(server);
        session.Execute(request);
        using ModelReader reader = new(request.Results, request.Error, server.IsPostgreSql);
        List<T> rows = [];
        while (reader.Read())
        {
            rows.Add(read(reader));
        }

        return rows;
    }

    [GeneratedRegex(
        @"(?<verb>COMMIT|ROLLBACK) PREPARED '(?<name>[^']*)'|XA (?<verb>COMMIT|ROLLBACK) (?<name>'[^;]*',\d+)")]
    private static partial Regex Ending();
}
