using System.Text.RegularExpressions;
using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>The status names what a failover would lack, while the primary lives. The steps share one pair.</summary>
[Trait("Category", "Long")]
public sealed class FailoverNeedsTests : IDisposable
{
    private const string Program = """
        import os, resource, signal
        resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096)); kept = [os.eventfd(0), os.eventfd(0)]
        signal.signal(signal.SIGUSR1, lambda *_: os.dup2(os.eventfd(0), 3000))
        signal.signal(signal.SIGUSR2, lambda *_: os.close(3000))
        memory = b"x" * (24 << 20)
        while True: signal.pause()
        """;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("ccr-w");
    private Cluster _cluster = null!;

    private WorldMachine Tokyo => _cluster.Primary;

    private WorldMachine Osaka => _cluster.Backup;

    private WorldMachine Kyoto => _cluster.Witness;

    public void Dispose()
    {
        _cluster?.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task Each_defect_is_named_and_an_unknown_host_stops_no_switchover()
    {
        await StartNodesAsync();
        _ = UpAsync(Tokyo, ".");
        await _cluster.UntilAsync(
            () => Tokyo.Said.Contains("for this machine's node", StringComparison.Ordinal), "'up' waits for its node");
        await _cluster.StartNodeAsync(Tokyo);
        await ReportsAsync("^starting: .*'up' on osaka");
        Task<int> osaka = UpAsync(Osaka, "../other");
        await ReportsAsync("^protected.*On osaka: The host 'mail'.*'up' on osaka has --files '[^']*/other'");

        string witness = $"{Kyoto.Mounted}/node/artemis-witness", groups = $"{Osaka.Mounted}/groups";
        await Kyoto.RunAsync($"chmod 500 {witness}");
        await Tokyo.RunAsync("ip link set clients down");
        await Osaka.RunAsync("ip link set clients down");
        await Osaka.RunAsync($"fallocate -l $(($(df -m --output=avail {groups} | tail -1) - 266))M {groups}/filler");
        await ReportsAsync("witness: .*kyoto.*cannot write", "network: Clients.*tokyo", "network: On the backup");
        await ReportsAsync("trial-failed: .*has no space");
        await Kyoto.RunAsync($"chmod 700 {witness}");
        await Tokyo.RunAsync("ip link set clients up");
        await Osaka.RunAsync($"ip link set clients up && rm {groups}/filler");
        await Osaka.RunAsync($"prlimit --nofile=2048:2048 --pid $(cat {Osaka.Mounted}/ccrctl.pid)");
        await ReportsAsync("^protected");

        await Tokyo.SignalAsync("USR1", "groups/shop/member");
        await ReportsAsync("trial-failed: .*needs 3... descriptors.*2048 .LimitNOFILE");
        await Tokyo.SignalAsync("USR2", "groups/shop/member");
        await ReportsAsync("^protected");

        await Tokyo.RunAsync($"cd {Tokyo.Mounted}/groups/shop; mkdir -p connections; ln -s /a.so connections/code-1");
        Assert.NotEqual(0, await Tokyo.ArtemisAsync("switchover"));
        Assert.True(await Tokyo.ArtemisAsync("switchover", "--accept-loss") == 0, _cluster.Said);
        Assert.True(await Osaka.ArtemisAsync("status", "--wait", "90s") == 0, _cluster.Said);
        Assert.Contains("Warning: The code in '/a.so'", Tokyo.Said, StringComparison.Ordinal);
        await ReportsAsync("'up' on osaka has --files");
        Assert.Equal(0, await Osaka.ArtemisAsync("stop", "--terminate"));
        Assert.Equal(0, await osaka.WaitAsync(Doored.Patience));
        await Osaka.RunAsync("echo 127.0.0.1 mail >/etc/hosts");
        _ = UpAsync(Osaka, "../other");
        await Osaka.AwaitAsync("groups/shop/member", "there");
        Assert.Contains("tokyo started the program with its files in", Osaka.Said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_door_on_all_addresses_reports_an_interface_that_loses_its_carrier()
    {
        NamedFiles.SetRights(_directory.FullName, 0x1ED);
        _cluster = await Cluster.MakeAsync(_directory.FullName, TimeSpan.Zero);
        await Tokyo.RunAsync(
            "ip link add front up type veth peer clients && ip link set clients up && "
            + "ip link add spare up type veth peer unused && "
            + "ip address add 10.9.0.1/24 dev front && ip address add 10.8.0.1/24 dev spare");
        await _cluster.StartNodeAsync(Tokyo);
        _ = Tokyo.CcrctlAsync(
            "artemis", "up", "--dir", Tokyo.Mounted, "--group", "shop", "--door", "0.0.0.0:8443=8080", "--",
            "sleep", "600");
        await ReportsAsync("^protected");

        await Tokyo.RunAsync("ip link set clients down");

        await ReportsAsync("^network: Clients cannot reach 10.9.0.1");
    }

    [Fact]
    public async Task A_door_that_is_ended_resets_the_clients_of_the_service_address()
    {
        NamedFiles.SetRights(_directory.FullName, 0x1ED);
        _cluster = await Cluster.MakeAsync(_directory.FullName, TimeSpan.Zero);
        await _cluster.StartNodeAsync(Tokyo);
        _ = Tokyo.CcrctlAsync(
            "artemis", "up", "--dir", Tokyo.Mounted, "--group", "shop", "--address", _cluster.Address,
            "--door", $"{_cluster.Address}:8443=8080", "--", "/usr/bin/python3", "-c",
            "import os, socket; s = socket.create_server(('', 8080)); open('../ready', 'w'); "
            + "c = s.accept()[0]; c.recv(1); os.kill(os.getpid(), 14)");
        await _cluster.UntilAsync(() => File.Exists(Path.Combine(Tokyo.Disk, "ready")), "the program listens");
        await ReportsAsync("^protected");

        // The request crashes the program, until 'up' ends the door.
        await Osaka.RunAsync(
            $"exec 7<>/dev/tcp/{_cluster.Address}/8443 && echo >&7 && timeout 40 cat <&7 2>&1 | grep -q reset");
    }

    [Fact]
    public async Task A_program_that_has_bypassed_its_doors_is_not_taken_over()
    {
        await StartNodesAsync();
        await _cluster.StartNodeAsync(Tokyo);
        _ = Task.WhenAll(UpAsync(Tokyo, ".", takeOver: "10s"), UpAsync(Osaka, ".", takeOver: "10s"));
        await ReportsAsync("^protected");

        await Tokyo.RunAsync($"cd {Tokyo.Mounted}/groups/shop; mkdir -p connections; ln -s /bank connections/to-1");
        await Osaka.RunAsync(
            $"timeout 60 sh -c 'until [ -e {Osaka.Mounted}/groups/shop/without-door ]; do sleep 0.1; done'");
        await Tokyo.PowerOffAsync();

        await _cluster.UntilAsync(
            () => Osaka.Said.Contains("cannot be taken over: The program has talked", StringComparison.Ordinal),
            "the backup refuses");
    }

    /// <summary>Clients have a network of their own, only tokyo knows the host, and osaka's disk is small.</summary>
    private async Task StartNodesAsync()
    {
        NamedFiles.SetRights(_directory.FullName, 0x1ED);
        _cluster = await Cluster.MakeAsync(_directory.FullName, TimeSpan.Zero);
        foreach ((WorldMachine machine, string hosts) in new[] { (Tokyo, "127.0.0.1 mail"), (Osaka, "") })
        {
            await machine.RunAsync(
                $"cd {machine.Mounted} && mkdir other groups && echo {hosts} >hosts && echo hosts: files >nss && "
                + "mount --bind hosts /etc/hosts && mount --bind nss /etc/nsswitch.conf && "
                + $"ip link add {machine.Name} up type veth peer clients && ip link set clients up && "
                + $"ip address add 10.9.0.1/24 dev {machine.Name}");
        }

        await Osaka.RunAsync($"mount -t tmpfs -o size=400m small {Osaka.Mounted}/groups");
        await Task.WhenAll(new[] { Osaka, Kyoto }.Select(_cluster.StartNodeAsync));
        _ = Kyoto.CcrctlAsync("artemis", "witness", "--listen", $"{Kyoto.Address}:7403");
    }

    private static Task<int> UpAsync(WorldMachine machine, string files, string takeOver = "5min") =>
        machine.CcrctlAsync(
            "artemis", "up", "--dir", machine.Mounted, "--group", "shop", "--listen", $"{machine.Address}:7403",
            "--backup", "osaka", "--witness", "kyoto", "--take-over", takeOver, "--alone-after", "5min",
            "--every", "500ms", "--address", "10.9.0.100", "--door", "8443=8080", "--door", "shop:2525=mail:2525",
            "--files", files, "--", "/usr/bin/python3", "-c", Program);

    private Task ReportsAsync(params string[] patterns) => _cluster.UntilAsync(
        () => File.Exists(Tokyo.Group.StatusFile)
            && GroupStatus.Parse(File.ReadAllBytes(Tokyo.Group.StatusFile)) is { } status
            && patterns.All(pattern => Regex.IsMatch(TextOf(status), pattern)),
        $"the status matches {string.Join(" and ", patterns)}");

    private static string TextOf(GroupStatus status) => string.Join(
        ' ', status.Problems.Select(one => $"{one.Kind}: {one.Text}").DefaultIfEmpty("protected").Concat(status.Notes));
}
