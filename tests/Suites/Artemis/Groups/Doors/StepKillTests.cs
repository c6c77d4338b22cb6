using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>
/// A manager stands still at a step of a checkpoint's action, and something is killed: each thing at each step. Then it
/// is started again, as a service manager or an operator would. CCR_ARTEMIS_STEPS says how many of all the cases are
/// tried, beginning anywhere; 0: all.
/// </summary>
[Trait("Category", "Long")]
public sealed class StepKillTests
{
    /// <summary>Of the manager that decides, in their order.</summary>
    private static readonly string[] StepsAbove =
    [
        "after-send:C-BEGIN-RI", "after-send:prepare", "before-force:log-commit", "after-force:log-commit",
        "after-send:done-commit",
    ];

    /// <summary>Of the backup's, or a part's.</summary>
    private static readonly string[] StepsBelow =
        ["before-force:log-ready", "after-send:C-READY-RI", "after-send:commit", "after-send:C-COMMIT-RC"];

    private enum Node
    {
        Primary,
        Backup,
        Part,
    }

    private enum Thing
    {
        Member,
        Server,
        Manager,
        Door,
        Machine,
    }

    private static IEnumerable<Case> All =>
        from node in Enum.GetValues<Node>()
        from thing in Enum.GetValues<Thing>()
        where (node, thing) is not ((Node.Backup, Thing.Member) or (Node.Part, Thing.Door))
        from standing in Enum.GetValues<Node>()
        from point in standing == Node.Primary ? StepsAbove : StepsBelow
        select new Case(node, thing, standing, point);

    [Fact]
    public Task No_answer_is_undone_whatever_is_killed_at_whichever_step() => Evidence.Evidence.OfAsync(
        "doors", "kills at the steps of a checkpoint behind a door",
        evidence => KillAsync(evidence, All.Where(one => !one.NeedsPart), casesDefault: 3));

    [Fact]
    public Task Nor_in_a_group_on_two_nodes() => Evidence.Evidence.OfAsync(
        "doors", "kills at the steps of a checkpoint of two nodes",
        evidence => KillAsync(evidence, All.Where(one => one.NeedsPart), casesDefault: 1));

    private static async Task KillAsync(Evidence.Evidence evidence, IEnumerable<Case> all, int casesDefault)
    {
        int count = int.TryParse(Environment.GetEnvironmentVariable("CCR_ARTEMIS_STEPS"), out int asked)
            ? asked
            : casesDefault;
        Case[] shuffled = [.. all];
        TestSeed.Random(1).Shuffle(shuffled);
        Queue<Case> cases = new(shuffled.Take(count > 0 ? count : int.MaxValue));
        while (cases.TryPeek(out Case? first))
        {
            using Shopping shop = await Shopping.OpenAsync(probeSeconds: 3, first.NeedsPart);
            WorldMachine home = shop.Cluster.Primary;

            // A take-over brings both parts onto one machine: the next case needs another shop.
            while ((!first.NeedsPart || shop.Cluster.Primary == home) && cases.TryDequeue(out Case? one))
            {
                try
                {
                    await KillAtAsync(shop.Cluster, one);
                    await RecoverAsync(shop);
                }
                catch (Exception failed) when (failed is DemoFailedException or TimeoutException)
                {
                    Assert.Fail($"{one}: {failed.Message}\n{(failed is TimeoutException ? shop.Cluster.Said : "")}");
                }

                evidence.Count("kills", 1);
            }

            await shop.SettleAsync();
        }
    }

    private static async Task KillAtAsync(Cluster cluster, Case one)
    {
        WorldMachine standing = MachineOf(cluster, one.Standing);
        WorldMachine machine = MachineOf(cluster, one.Node);
        string group = $"groups/{WorldMachine.GroupName}";
        await cluster.Backup.AwaitAsync($"{group}/door", "there");
        await standing.SignalAsync("KILL", "manager.pid");
        await standing.AwaitAsync("manager.pid", "gone");
        standing.ManagerVariables = [$"CCR_FAILPOINT={one.Point}@3", "CCR_FAILPOINT_STOPS=1"];
        await cluster.StartManagerAsync(standing);
        standing.ManagerVariables = [];
        await standing.AwaitAsync("manager.pid", "stopped");

        await (one.Thing switch
        {
            Thing.Member => machine.SignalAsync("KILL", $"{group}/member"),
            Thing.Server => machine.SignalAsync("KILL", "ccrctl.pid"),
            Thing.Manager => machine.SignalAsync("KILL", "manager.pid"),
            Thing.Door => machine.SignalAsync("KILL", $"{group}/door"),
            _ => machine.PowerOffAsync(),
        });
        if (one.Thing == Thing.Manager)
        {
            await machine.AwaitAsync("manager.pid", "gone");
            await cluster.StartManagerAsync(machine);
        }

        if (standing.IsOn)
        {
            await standing.SignalAsync("CONT", "manager.pid");
        }

        await StartAgainAsync(cluster, one, machine);
    }

    private static async Task StartAgainAsync(Cluster cluster, Case one, WorldMachine machine)
    {
        if (one.Thing is Thing.Manager or Thing.Door)
        {
            return;
        }

        if (one.Thing == Thing.Machine)
        {
            await machine.PowerOnAsync();
            await cluster.StartNodeAsync(machine);
        }
        else if (one is { Thing: Thing.Server, Node: not Node.Backup })
        {
            await machine.SignalAsync("KILL", $"groups/{WorldMachine.GroupName}/member");
            await machine.AwaitAsync($"groups/{WorldMachine.GroupName}/init", "gone");
        }

        if (one is { Node: Node.Part, Thing: not Thing.Member })
        {
            _ = machine.ArtemisAsync("restart");
        }

        // The home ends with its part, be it for a restart or since the backup has taken over.
        await cluster.ServingOf(one.Node == Node.Part ? cluster.Primary : machine).WaitAsync(Doored.Patience);
    }

    private static WorldMachine MachineOf(Cluster cluster, Node node) =>
        node == Node.Primary ? cluster.Primary : node == Node.Backup ? cluster.Backup : cluster.Part!;

    /// <summary>Until both are paired again. Who comes first to the witness is a race, and either is right.</summary>
    private static async Task RecoverAsync(Shopping shop)
    {
        Cluster cluster = shop.Cluster;
        if (cluster.ServingOf(cluster.Primary).IsCompleted)
        {
            cluster.Restart();
        }

        await shop.GoesOnAsync();
        if (Cluster.RoleOf(cluster.Backup) == PairingRole.Alone)
        {
            cluster.ChangePlaces();
            await cluster.ServingOf(cluster.Backup).WaitAsync(Doored.Patience);
        }

        if (cluster.ServingOf(cluster.Backup).IsCompleted)
        {
            await cluster.KeepBackupAsync();
        }

        await cluster.PairedAsync();
    }

    /// <summary>What is killed on which node, while whose manager stands where.</summary>
    private sealed record Case(Node Node, Thing Thing, Node Standing, string Point)
    {
        internal bool NeedsPart => Node == Node.Part || Standing == Node.Part;
    }
}
