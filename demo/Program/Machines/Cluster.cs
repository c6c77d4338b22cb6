using System.Diagnostics;
using System.Net;
using Ccr.Artemis;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Demo;

/// <summary>
/// Three machines under TLS: a service runs behind a door on one, another keeps its backup and takes over, and the
/// third is their witness. A fourth may have a part of the service.
/// </summary>
internal sealed class Cluster : IDisposable
{
    internal const int Port = 8443;

    /// <summary>Of the sockets in its folder.</summary>
    internal const string LongestName = "/tokyo/groups/shop/manager/manager.sock";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly Dictionary<WorldMachine, Task<int>> _serving = [];

    private Cluster(World world, TimeSpan silence, bool hasPart)
    {
        (World, Silence, Part) = (world, silence, hasPart ? new(world, "nara", 14) : null);
        (Primary, Backup, Witness) = (new(world, "tokyo", 11), new(world, "osaka", 12), new(world, "kyoto", 13));
    }

    internal World World { get; }

    /// <summary>Where customers find the service, whichever machine runs it.</summary>
    internal string Address { get; set; } = World.Network + ".100";

    /// <summary>After which the backup takes over, and the primary goes on alone.</summary>
    internal TimeSpan Silence { get; }

    /// <summary>Another time for the primary, such as "5min".</summary>
    internal string? AloneAfter { get; set; }

    /// <summary>Further options of "artemis backup".</summary>
    internal string[] BackupOptions { get; set; } = [];

    internal WorldMachine Primary { get; private set; }

    internal WorldMachine Backup { get; private set; }

    internal WorldMachine Witness { get; }

    internal WorldMachine? Part { get; }

    /// <summary>The URLs of an etcd that is the witness. No third node runs then.</summary>
    internal string? Etcd { get; set; }

    internal string Said => string.Concat(All.Select(machine => machine.Said));

    private WorldMachine[] All => Etcd is not null ? [Primary, Backup]
        : Part is null ? [Primary, Backup, Witness] : [Primary, Backup, Witness, Part];

    private string SilenceWord => $"{(int)Silence.TotalMilliseconds}ms";

    /// <summary>The machines are on, and their nodes trust each other; nothing runs yet.</summary>
    /// <param name="folder">An empty one, on a disk.</param>
    /// <param name="silence">See <see cref="Silence"/>.</param>
    /// <param name="hasPart">Whether there is a fourth machine.</param>
    internal static async Task<Cluster> MakeAsync(string folder, TimeSpan silence, bool hasPart = false)
    {
        Cluster cluster = new(await World.StartAsync(folder).ConfigureAwait(false), silence, hasPart);
        try
        {
            await cluster.MakeNodesAsync().ConfigureAwait(false);
            await Task.WhenAll(cluster.All.Select(machine => machine.PowerOnAsync())).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    /// <summary>What a machine is to the group now; null: nothing yet.</summary>
    internal static PairingRole? RoleOf(WorldMachine machine) => ReportOf(machine)?.Role;

    /// <summary>Starts all nodes, the witness, the backup, and then the service, which listens at port 8080.</summary>
    /// <param name="words">For "artemis run": further options, "--", and the command.</param>
    internal async Task StartAsync(params string[] words)
    {
        string[] arguments = Etcd is null ? [] : ["--cluster", Etcd, "--Ccr:AcceptedRisks", "etcd-without-tls"];
        Array.ForEach(All, machine => machine.Arguments = arguments);
        string witness = Etcd is null ? Witness.Name : "cluster";
        await Task.WhenAll(All.Select(StartNodeAsync)).ConfigureAwait(false);
        _ = Etcd is null ? Witness.CcrctlAsync("artemis", "witness", "--listen", $"{Witness.Address}:7403") : null;
        await KeepBackupAsync().ConfigureAwait(false);
        await UntilAsync(
            () => Etcd is not null || Witness.Said.Contains($"tcp:{Witness.Address}:7403", StringComparison.Ordinal),
            "the witness is up")
            .ConfigureAwait(false);
        _serving[Primary] = Primary.ArtemisAsync("run",
        [
            "--backup", Backup.Name, "--witness", witness, "--alone-after", AloneAfter ?? SilenceWord,
            "--door", $"{new IPEndPoint(IPAddress.Parse(Address), Port)}={WorldMachine.GroupName}:8080",
            "--address", Address, .. words,
        ]);
    }

    /// <summary>Adds the program of <see cref="Part"/> to a group that was started with --listen.</summary>
    internal void Join(params string[] words) => _serving[Part!] = Part!.ArtemisAsync("join", words);

    /// <summary>Starts a machine's manager and Location Server, and waits until they listen.</summary>
    internal async Task StartNodeAsync(WorldMachine machine)
    {
        File.Delete(NodeOf(machine).LocationAddressFile);
        _ = machine.StartLocationAsync(All.Except([machine]));
        await StartManagerAsync(machine).ConfigureAwait(false);
        await UntilAsync(() => File.Exists(NodeOf(machine).LocationAddressFile), $"{machine.Name} is up")
            .ConfigureAwait(false);
    }

    internal Task StartManagerAsync(WorldMachine machine)
    {
        File.Delete(NodeOf(machine).ManagerAddressFile);
        _ = machine.StartManagerAsync(All.Except([machine]));
        return UntilAsync(() => File.Exists(NodeOf(machine).ManagerAddressFile), $"{machine.Name} has a manager");
    }

    /// <summary>Lets <see cref="Backup"/> keep the backup, whatever it was before.</summary>
    internal Task KeepBackupAsync()
    {
        string noted = Path.Combine(Backup.Group.Root, "server-name");
        DateTime before = File.GetLastWriteTimeUtc(noted);
        string[] primary = Backup.TakesPrimary ? ["--primary", Primary.Name] : [];
        Task<int> serving = _serving[Backup] = Backup.ArtemisAsync(
            "backup",
            [.. primary, "--listen", $"{Backup.Address}:7403", "--take-over", SilenceWord, .. BackupOptions]);
        return UntilAsync(
            () => File.GetLastWriteTimeUtc(noted) > before
                || (serving.IsCompleted ? throw new DemoFailedException($"The backup has ended.\n{Said}") : false),
            $"{Backup.Name} keeps the backup");
    }

    /// <summary>Lets the program go on where it was killed.</summary>
    internal void Restart() => _serving[Primary] = Primary.ArtemisAsync("restart");

    /// <summary>Ends with the command that serves the group, or keeps its backup, on a machine.</summary>
    internal Task<int> ServingOf(WorldMachine machine) => _serving[machine];

    /// <summary>The backup has taken over.</summary>
    internal void ChangePlaces() => (Primary, Backup) = (Backup, Primary);

    /// <summary>Until the backup could take over: both are paired, and it has a checkpoint of that time.</summary>
    internal Task PairedAsync()
    {
        long? seen = null;
        return UntilAsync(() =>
        {
            long newest = ReportOf(Backup)?.Checkpoints.LastOrDefault(one => one.IsNext)?.Number ?? 0;
            bool arePaired = RoleOf(Primary) == PairingRole.Primary && RoleOf(Backup) == PairingRole.Backup
                && KnowsWitness(Backup);
            seen = arePaired ? seen ?? newest : null;
            return newest > seen;
        }, $"{Primary.Name} is paired with {Backup.Name}");
    }

    /// <exception cref="DemoFailedException">It does not come to that.</exception>
    internal async Task UntilAsync(Func<bool> holds, string what)
    {
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(20));
        for (long began = Stopwatch.GetTimestamp(); !holds(); await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            if (Stopwatch.GetElapsedTime(began) > Patience)
            {
                throw new DemoFailedException($"Waited in vain until {what}.\n{Said}");
            }
        }
    }

    public void Dispose()
    {
        Array.ForEach(All, machine => machine.Dispose());
        World.Dispose();
    }

    /// <summary>The witness's identity in a pairing is all zeros until the primary has reached it.</summary>
    private static bool KnowsWitness(WorldMachine machine) =>
        !File.ReadAllText(Path.Combine(machine.Group.Root, "pairing"))
            .Contains(new string('0', 32), StringComparison.Ordinal);

    private static NodeLayout NodeOf(WorldMachine machine) => new(Path.Combine(machine.Disk, "node"));

    private static GroupReport? ReportOf(WorldMachine machine)
    {
        try
        {
            return machine.Group.Exists ? GroupReport.Read(machine.Group) : null; // else it would be made, as ours
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return null; // it is being made or removed
        }
    }

    /// <summary>What "ccrctl node init" and "node trust" do; the files belong to whom the disk belongs.</summary>
    private async Task MakeNodesAsync()
    {
        await World.RunAsync(Shell.Line(["mkdir", "-p", .. All.Select(machine => NodeOf(machine).Root)]))
            .ConfigureAwait(false);
        foreach (WorldMachine machine in All)
        {
            NodeOf(machine).Tls.Create(NodeName.Parse(machine.Name), group: null, DateTimeOffset.UtcNow);
        }

        foreach (WorldMachine machine in All)
        {
            foreach (WorldMachine other in All.Except([machine]))
            {
                NodeOf(machine).Tls.Trust(NodeOf(other).Tls.NodeCertificate).Dispose();
            }
        }
    }
}
