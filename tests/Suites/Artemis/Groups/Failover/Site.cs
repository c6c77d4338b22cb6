using System.Diagnostics;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Failover;

/// <summary>
/// The three machines of the manual, shared by the tests of one class. Kyoto also has the switch and the clients.
/// </summary>
public sealed class Site : IAsyncLifetime
{
    internal const string Needs = "root systemd-nspawn pgrep";
    internal const string SmallShop = "/usr/bin/python3 /opt/shop/app.py 8080";

    /// <summary>Other files under the same names, more libraries, and programs that could not even start.</summary>
    private const string OtherPackages = """
        cd /usr/lib/x86_64-linux-gnu
        replace() { cat "$2" /etc/passwd >new; chmod 755 new; mv new "$(realpath "$1")"; }
        for name in ld-linux-x86-64.so.2 libc.so.6 libm.so.6 libstdc++.so.6 libz.so.1; do replace $name $name; done
        for name in liblua5.*.so.0 liburing.so.2 libnode.so.*; do [ ! -e $name ] || replace $name libdl.so.2; done
        for name in java node haproxy mariadbd; do ! path=$(command -v $name) || replace $path /usr/bin/false; done
        for n in {100..299}; do sed "s/libanl\.so/lib$n.so/g" libanl.so.1 >lib$n.so.1; done
        ldconfig -X
        """;

    private Task? _booting;
    private Customers? _customers;

    internal DebianMachine Tokyo { get; } = new("tokyo", 1);

    internal DebianMachine Osaka { get; } = new("osaka", 2);

    internal DebianMachine Kyoto { get; } = new("kyoto", 3);

    /// <summary>The commands of failover.md for kyoto, osaka and tokyo.</summary>
    internal static IReadOnlyList<string> Manual => Fence("docs/artemis/failover.md", "artemis witness");

    /// <summary>The client script of this test; null for the shop's.</summary>
    internal string[]? Client { get; set; }

    private DebianMachine[] All => [Tokyo, Osaka, Kyoto];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask; // a skipped test must not boot anything

    public async ValueTask DisposeAsync() => await Task.WhenAll(All.Select(one => one.DisposeAsync().AsTask()));

    internal static IReadOnlyList<string> Fence(string page, string words) => ManualPage.PiecesOf(page)
        .First(piece => piece.Lines.Any(line => line.Contains(words, StringComparison.Ordinal))).Lines;

    /// <summary>Starts a command line as the node's user, in its home, which also has the node's directory.</summary>
    internal static Task StartByHandAsync(DebianMachine machine, string line) => machine.RunAsync(
        "systemd-run --collect -u manual --uid ccr --working-directory /var/lib/ccr -p KillMode=mixed "
        + $"-p 'AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW CAP_NET_BIND_SERVICE' {line}");

    /// <summary>Runs a test on machines without a group. A failure shows their journals.</summary>
    internal async Task TestAsync(Func<Task> test)
    {
        await (_booting ??= BootAsync());
        await OnPairAsync(async one =>
        {
            await one.RunAsync("rm -rf ccr-artemis ccr/.local /tmp/{hsperf,dotnet,clr}*");
            await ReturnAsync(one);
        });
        try
        {
            await test();
        }
        catch (Exception failed)
        {
            throw new InvalidOperationException(
                $"{failed.Message}\n{await Tokyo.JournalAsync()}\n{await Osaka.JournalAsync()}", failed);
        }
        finally
        {
            _customers?.Dispose();
            (_customers, Client) = (null, null);
            await OnPairAsync(one => one.IsOn ? KillAsync(one, "$unit manual") : Task.CompletedTask);
        }
    }

    internal Task OnPairAsync(Func<DebianMachine, Task> step) => Task.WhenAll(step(Tokyo), step(Osaka));

    internal static Task InstallAsync(DebianMachine machine, string command) => machine.RunAsync($"""
        printf '#!/bin/sh\nexec %s\n' {Shell.Line(command)} >/opt/shop/new
        chmod 755 /opt/shop/new; mv /opt/shop/new /opt/shop/start.sh
        """);

    /// <summary>Starts the unit on both machines, with the manual's configuration.</summary>
    internal Task StartUnitsAsync(string command) => OnPairAsync(async one =>
    {
        string configuration = string.Join('\n', Fence("docs/artemis/service.md", "OPTIONS="))
            .Replace("/var/lib/ccr/tokyo", one.Data, StringComparison.Ordinal)
            .Replace("OPTIONS=", "OPTIONS=--alone-after 60s ", StringComparison.Ordinal) // for a loaded machine
            .Replace("10.0.0.1:", one.Address + ":", StringComparison.Ordinal);
        await InstallAsync(one, command);
        await one.RunAsync($"echo '{configuration}' >/etc/ccr/artemis/shop.conf; systemctl enable --now $unit");
    });

    /// <summary>Waits until a machine is the primary of a protected group. The file is cheaper than ccrctl.</summary>
    internal static Task ProtectedAsync(DebianMachine primary) =>
        primary.RunAsync("""soon grep -sqF '"primary","Problems":[]' $group/status.json""");

    /// <summary>The machine falls silent, and loses all its processes.</summary>
    internal async Task LoseAsync(DebianMachine machine)
    {
        await Kyoto.RunAsync($"ip link set {machine.Name} down");
        await KillAsync(machine, "$unit manual ccr-manager ccr-location");
    }

    internal async Task ReturnAsync(DebianMachine machine)
    {
        await machine.RunAsync("ip address flush dev eth0 to 10.0.0.100; systemctl start ccr-manager ccr-location");
        await Kyoto.RunAsync($"ip link set {machine.Name} up");
    }

    /// <summary>The unit ends with SIGKILL, and systemd does not start it again.</summary>
    internal static Task KillAsync(DebianMachine machine, string units) =>
        machine.RunAsync($"systemctl kill -s KILL {units} || true; systemctl stop {units} || true");

    /// <summary>Starts the clients if necessary, and waits for more responses than can have been under way.</summary>
    internal Task ServesAsync()
    {
        _customers ??= new Customers(["nsenter", "--net", $"--target={Kyoto.Init}"], "10.0.0.100", 443, 2, 1, Client);
        int goal = _customers.Answered + 10;
        return Until.TrueAsync(() => _customers.Answered >= goal, "the service responds", limitMs: 120_000);
    }

    /// <summary>No acknowledged order is lost, and none is there twice.</summary>
    internal async Task CheckLedgerAsync()
    {
        await ServesAsync();
        using Customers customers = _customers!;
        _customers = null;
        Assert.Empty(await customers.SettleAsync(CancellationToken.None).WaitAsync(TimeSpan.FromMinutes(2)));
    }

    private async Task BootAsync()
    {
        await Task.WhenAll(All.Select(one => one.BootAsync()));
        await Osaka.RunAsync(OtherPackages);
        await Kyoto.RunAsync("ip link add eth0 address 02:00:00:00:00:03 type bridge");
        await OnPairAsync(async one =>
        {
            using Process cable = Shell.Start(
            [
                "nsenter", "--net", $"--target={Kyoto.Init}", "ip", "link", "add", one.Name, "up", "master", "eth0",
                "type", "veth", "peer", "eth0", "netns", one.Init,
            ]);
            await cable.WaitForExitAsync();
        });
        await Task.WhenAll(All.Select(StartNodeAsync));
        await StartByHandAsync(Kyoto, Manual[0]);
    }

    private async Task StartNodeAsync(DebianMachine machine)
    {
        DebianMachine[] others = [.. All.Except([machine])];
        foreach (DebianMachine other in others)
        {
            string certificate = await other.RunAsync($"cat {other.Data}/tls/node.crt");
            await machine.RunAsync(
                $"echo '{certificate}' | runuser -u ccr tee {machine.Data}/tls/trusted/{other.Name}.crt");
        }

        string peers = string.Join(", ", others.Select(one => $"\"{one.Name}\": \"{one.Address}:7400\""));
        await machine.RunAsync($$"""
            ip address add {{machine.Address}}/24 dev eth0; ip link set eth0 up
            echo '{ "Node": "{{machine.Name}}", "Data": "{{machine.Data}}",
              "Manager": { "Listen": "{{machine.Address}}:7400", "Peers": { {{peers}} } },
              "Location": { "Listen": "{{machine.Address}}:7401" } }' >/etc/ccr/node.json
            systemctl daemon-reload
            systemctl start ccr-manager ccr-location || { journalctl -n 20; false; }
            """);
    }
}
