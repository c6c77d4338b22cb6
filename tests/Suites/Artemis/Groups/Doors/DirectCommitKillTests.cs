using System.Diagnostics;
using Ccr.Artemis.Processes.Support;
using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>A node is held at a step of a direct commit, and something is killed. The ledger must hold.</summary>
[Trait("Category", "Long")]
public sealed class DirectCommitKillTests(ITestOutputHelper output)
{
    private const string Group = $"groups/{WorldMachine.GroupName}";

    private readonly Dictionary<WorldMachine, Task<int>> _serving = [];

    private enum Victim
    {
        Program,
        Door,
        PrimaryServer,
        BackupServer,
        PrimaryMachine,
        AllAndPrimaryResumes,
        AllAndBackupResumes,
    }

    /// <summary>The backup is ahead of a restarted primary. Then its log alone has the last response.</summary>
    [Fact]
    public Task Either_node_resumes_with_every_released_response() => KillAsync(
        (true, CommitFailpoints.BeforeFlush, Victim.PrimaryServer),
        (false, CommitFailpoints.BeforeFlush, Victim.AllAndBackupResumes));

    [Theory]
    [InlineData(true, CommitFailpoints.BeforeFlush)]
    [InlineData(true, CommitFailpoints.AfterFlush)]
    [InlineData(true, CommitFailpoints.AfterSend)]
    [InlineData(false, CommitFailpoints.BeforeFlush)]
    [InlineData(false, CommitFailpoints.AfterFlush)]
    [InlineData(false, CommitFailpoints.AfterSend)]
    public Task No_response_is_undone_whatever_is_killed(bool holdsPrimary, string step) =>
        KillAsync([.. Enum.GetValues<Victim>().Select(victim => (holdsPrimary, step, victim))]);

    private async Task KillAsync(params (bool HoldsPrimary, string Step, Victim Victim)[] cases)
    {
        using Shopping shop = await Shopping.OpenAsync(probeSeconds: 1, prepare: made =>
        {
            made.Primary.Ccrctl = made.Backup.Ccrctl =
                [$"{CommitFailpoints.Variable}={made.Primary.Mounted}", .. made.Primary.Ccrctl];
            return Task.CompletedTask;
        });
        Cluster cluster = shop.Cluster;
        Array.ForEach([cluster.Primary, cluster.Backup], machine => _serving[machine] = cluster.ServingOf(machine));
        foreach ((bool holdsPrimary, string step, Victim victim) in cases)
        {
            output.WriteLine($"{DateTime.UtcNow:T}: {victim}, with the {(holdsPrimary ? "primary" : "backup")} {step}");
            string disk = (holdsPrimary ? cluster.Primary : cluster.Backup).Disk;
            string held = Path.Combine(disk, CommitFailpoints.Held);
            await File.WriteAllTextAsync(Path.Combine(disk, step), "");
            await cluster.UntilAsync(() => File.Exists(held), $"a commit has reached {step}");
            await Task.Delay(50); // a response that leaves too early must reach its client
            await KillAsync(cluster, victim);
            File.Delete(held);
            await PowerOnAsync(cluster, victim);
            await RecoverAsync(shop);
        }

        await shop.SettleAsync();
    }

    private async Task KillAsync(Cluster cluster, Victim victim)
    {
        await (victim switch
        {
            Victim.Program => cluster.Primary.SignalAsync("KILL", $"{Group}/member"),
            Victim.Door => cluster.Primary.SignalAsync("KILL", $"{Group}/door"),
            Victim.PrimaryServer => cluster.Primary.SignalAsync("KILL", "ccrctl.pid"),
            Victim.BackupServer => cluster.Backup.SignalAsync("KILL", "ccrctl.pid"),
            Victim.PrimaryMachine => cluster.Primary.PowerOffAsync(),
            _ => Task.WhenAll(_serving.Keys.Append(cluster.Witness).Select(machine => machine.PowerOffAsync())),
        });
        if (victim == Victim.PrimaryServer)
        {
            await cluster.Primary.SignalAsync("KILL", $"{Group}/member");
            await cluster.Primary.AwaitAsync($"{Group}/init", "gone");
        }
    }

    private async Task PowerOnAsync(Cluster cluster, Victim victim)
    {
        bool hasWitness = cluster.Witness.IsOn;
        await Task.WhenAll(_serving.Keys.Append(cluster.Witness).Where(one => !one.IsOn).Select(async machine =>
        {
            await machine.PowerOnAsync();
            await cluster.StartNodeAsync(machine);
        }));
        _ = hasWitness
            ? null
            : cluster.Witness.CcrctlAsync("artemis", "witness", "--listen", $"{cluster.Witness.Address}:7403");
        if (victim == Victim.AllAndBackupResumes)
        {
            _serving[cluster.Backup] = cluster.Backup.ArtemisAsync("restart");
        }

        // On a slow machine, the primary may have continued alone before it was killed. Then only it can resume.
        Stopwatch waiting = Stopwatch.StartNew();
        await cluster.UntilAsync(
            () => victim is not (Victim.PrimaryMachine or Victim.AllAndBackupResumes) || waiting.Elapsed.Seconds > 30
                || _serving.Keys.Any(machine => Cluster.RoleOf(machine) == PairingRole.Alone),
            "the backup has won");
    }

    /// <summary>Starts whatever has ended, until the backup has a series of direct commits again.</summary>
    private async Task RecoverAsync(Shopping shop)
    {
        Cluster cluster = shop.Cluster;
        int answered = shop.Customers.Answered;
        await cluster.UntilAsync(() =>
        {
            foreach (WorldMachine machine in _serving.Keys.Where(one => _serving[one].IsCompleted).ToArray())
            {
                _serving[machine] = Cluster.RoleOf(machine) is PairingRole.Primary or PairingRole.Alone
                    ? machine.ArtemisAsync("restart")
                    : machine.ArtemisAsync(
                        "backup", "--primary", _serving.Keys.Single(other => other != machine).Name, "--listen",
                        $"{machine.Address}:7403", "--take-over", "2s");
            }

            if (Cluster.RoleOf(cluster.Primary) == PairingRole.Backup)
            {
                cluster.ChangePlaces();
            }

            bool arePaired = Cluster.RoleOf(cluster.Primary) == PairingRole.Primary
                && Cluster.RoleOf(cluster.Backup) == PairingRole.Backup;
            answered = arePaired ? answered : shop.Customers.Answered;
            return shop.Customers.Answered > answered + 40;
        }, "both nodes commit again");
        await cluster.PairedAsync();
    }
}
