using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>
/// A manager stands still at a step of a checkpoint's action, and something is killed: each thing at each step. Then it
/// is started again, as a service manager or an operator would. CCR_ARTEMIS_STEPS says how many of all the cases are
/// tried, beginning anywhere; 0: all.
/// </summary>
public sealed class StepKillTests
{
    private const int CasesDefault = 3;

    /// <summary>In their order, each with whose manager it is: true for the primary's.</summary>
    private static readonly (bool IsPrimary, string Point)[] Steps =
    [
        (true, "after-send:C-BEGIN-RI"), (true, "after-send:prepare"), (false, "before-force:log-ready"),
        (false, "after-send:C-READY-RI"), (true, "before-force:log-commit"), (true, "after-force:log-commit"),
        (false, "after-send:commit"), (false, "after-send:C-COMMIT-RC"), (true, "after-send:done-commit"),
    ];

    private enum Victim
    {
        Member,
        Server,
        Manager,
        Door,
        Machine,
        BackupServer,
        BackupManager,
        BackupDoor,
        BackupMachine,
    }

    [Fact]
    public Task No_answer_is_undone_whatever_is_killed_at_whichever_step() =>
        Evidence.Evidence.OfAsync("doors", "kills at the steps of a checkpoint behind a door", KillAsync);

    private static async Task KillAsync(Evidence.Evidence evidence)
    {
        (Victim, bool, string)[] cases =
            [.. Enum.GetValues<Victim>().SelectMany(one => Steps.Select(step => (one, step.IsPrimary, step.Point)))];
        Random.Shared.Shuffle(cases);
        int count = int.TryParse(Environment.GetEnvironmentVariable("CCR_ARTEMIS_STEPS"), out int asked)
            ? asked
            : CasesDefault;
        using Shopping shop = await Shopping.OpenAsync(probeSeconds: 3);
        foreach ((Victim victim, bool isPrimary, string point) in count > 0 ? cases.Take(count) : cases)
        {
            try
            {
                await KillAtAsync(shop, victim, isPrimary ? shop.Cluster.Primary : shop.Cluster.Backup, point);
                await RecoverAsync(shop);
            }
            catch (DemoFailedException failed)
            {
                Assert.Fail($"{victim} at {point}: {failed.Message}");
            }

            evidence.Count("kills", 1);
        }

        await shop.SettleAsync();
    }

    private static async Task KillAtAsync(Shopping shop, Victim victim, WorldMachine standing, string point)
    {
        Cluster cluster = shop.Cluster;
        string group = $"groups/{WorldMachine.GroupName}";
        await cluster.Backup.AwaitAsync($"{group}/door", "there");
        await standing.SignalAsync("KILL", "manager.pid");
        await standing.AwaitAsync("manager.pid", "gone");
        standing.ManagerVariables = [$"CCR_FAILPOINT={point}@3", "CCR_FAILPOINT_STOPS=1"];
        await cluster.StartManagerAsync(standing);
        standing.ManagerVariables = [];
        await standing.AwaitAsync("manager.pid", "stopped");

        WorldMachine machine = victim >= Victim.BackupServer ? cluster.Backup : cluster.Primary;
        await (victim switch
        {
            Victim.Member => machine.SignalAsync("KILL", $"{group}/member"),
            Victim.Server or Victim.BackupServer => machine.SignalAsync("KILL", "ccrctl.pid"),
            Victim.Manager or Victim.BackupManager => machine.SignalAsync("KILL", "manager.pid"),
            Victim.Door or Victim.BackupDoor => machine.SignalAsync("KILL", $"{group}/door"),
            _ => machine.PowerOffAsync(),
        });
        if (victim is Victim.Manager or Victim.BackupManager)
        {
            await machine.AwaitAsync("manager.pid", "gone");
            await cluster.StartManagerAsync(machine);
        }

        if (standing.IsOn)
        {
            await standing.SignalAsync("CONT", "manager.pid");
        }

        await StartAgainAsync(cluster, victim, machine);
    }

    private static async Task StartAgainAsync(Cluster cluster, Victim victim, WorldMachine machine)
    {
        if (victim is Victim.Machine or Victim.BackupMachine)
        {
            await machine.PowerOnAsync();
            await cluster.StartNodeAsync(machine);
        }
        else if (victim is Victim.Member or Victim.Server or Victim.BackupServer)
        {
            if (victim == Victim.Server)
            {
                await machine.SignalAsync("KILL", $"groups/{WorldMachine.GroupName}/member");
            }

            await cluster.ServingOf(machine).WaitAsync(Doored.Patience);
        }
    }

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
}
