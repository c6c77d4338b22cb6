using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Failover;

/// <summary>The life of one service under the shipped systemd unit. The steps share the cost of its start.</summary>
[Needs(Site.Needs)]
[Trait("Category", "Long")]
public sealed class ServiceUnitTests(Site site) : IClassFixture<Site>
{
    private DebianMachine Tokyo => site.Tokyo;

    private DebianMachine Osaka => site.Osaka;

    [Fact]
    public Task A_service_stays_protected_or_says_why_not() => site.TestAsync(async () =>
    {
        await site.StartUnitsAsync(Site.SmallShop);
        await Site.ProtectedAsync(Tokyo);
        await PlantedDefectsAreReportedAsync();
        await NewVersionKeepsItsBackupAsync();
        await PairMovesToReinstalledWitnessAsync();
        await site.ServesAsync();
        await KilledPrimaryLosesTheAddressAsync();
        await ReinstalledWitnessDecidesNothingAsync();
        await ReplacedDiskBecomesTheBackupAsync();
        await ShutdownSwitchesOverAsync();
        await site.CheckLedgerAsync();
    });

    /// <summary>The service has no clients, so the status must find each defect by itself.</summary>
    private async Task PlantedDefectsAreReportedAsync()
    {
        (string Plant, string Kind, string Text, string Repair)[] defects =
        [
            ("systemd-run -u other python3 -m http.server 443", "settings", "10.0.0.100:443", "systemctl stop other"),
            ("chmod 500 $work; chown root $work", "trial-failed", "work/shop", "chown ccr $work; chmod 700 $work"),
            ("mv /usr/lib/python3.* /srv", "missing-directory", "/usr/lib/python3", "mv /srv/python3.* /usr/lib"),
            ("ip route add blackhole 10.0.0.3", "witness", "osaka: The witness", "ip route del 10.0.0.3"),
            ("systemctl stop ccr-manager", "manager", "osaka: The transaction", "systemctl start ccr-manager"),
            ("systemctl kill -s STOP $unit", "backup", "osaka does not respond", "systemctl kill -s KILL $unit"),
        ];
        foreach ((string plant, string kind, string text, string repair) in defects)
        {
            await Osaka.RunAsync(plant);
            string status = await Tokyo.RunAsync(
                $"""soon grep -q '"{kind}"' $group/status.json; artemis status || echo exit $?""");
            Assert.Matches($"(?s)^shop: not protected since .*{text}.*exit 1$", status);
            if (kind == "settings")
            {
                Assert.Matches($"keeps running here.*{text}", await Tokyo.RunAsync("! artemis switchover shop"));
            }

            await Osaka.RunAsync(repair);
        }

        Assert.Matches("^shop: protected", await Tokyo.RunAsync("artemis status --wait 2min"));
    }

    /// <summary>The new version logs SIGHUP. The backup is the same process throughout.</summary>
    private async Task NewVersionKeepsItsBackupAsync()
    {
        const string Reload = "systemctl reload $unit; systemctl show -P MainPID $unit";
        string backup = await Osaka.RunAsync(Reload);
        await Site.InstallAsync(Tokyo, """
            python3 -Buc "import signal, sys; sys.path += ['/opt/shop']; import app
            signal.signal(1, lambda *_: print('reloaded')); print('version 2'); app.main()" 8080
            """);
        await Tokyo.RunAsync("""
            logged() { journalctl -u $unit | grep "$1"; }
            artemis stop shop --terminate; soon eval '! systemctl is-active $unit'; systemctl start $unit
            soon logged 'version 2'; systemctl reload $unit; soon logged reloaded
            """);
        await Site.ProtectedAsync(Tokyo);
        Assert.Equal(backup, await Osaka.RunAsync(Reload));
    }

    private async Task PairMovesToReinstalledWitnessAsync()
    {
        string identity = await EmptyWitnessAsync();
        await site.OnPairAsync(one => one.RunAsync($"soon grep -q {identity} $group/pairing"));
    }

    /// <summary>The machine stays on the network, and nothing is left on it that could remove the address.</summary>
    private async Task KilledPrimaryLosesTheAddressAsync()
    {
        await Site.ProtectedAsync(Tokyo);
        await Site.KillAsync(Tokyo, "$unit");
        await Tokyo.RunAsync("soon eval '! ip address | grep 10.0.0.100'");
        Assert.Contains("not protected", await Tokyo.RunAsync("! artemis status"), StringComparison.Ordinal);
        await site.ServesAsync();
    }

    /// <summary>Osaka has won and is down. Tokyo would win the same pairing, and undo osaka's responses.</summary>
    private async Task ReinstalledWitnessDecidesNothingAsync()
    {
        await Osaka.RunAsync("systemctl stop $unit; grep Stopped $group/last-end");
        await site.Kyoto.RunAsync($"rm {site.Kyoto.Data}/artemis-witness/*");
        await Tokyo.RunAsync("""
            systemctl start $unit; soon eval 'journalctl -u $unit | grep "Waiting.*or the backup.*reinstalled"'
            grep Primary $group/pairing; systemctl stop $unit
            """);
    }

    private async Task ReplacedDiskBecomesTheBackupAsync()
    {
        await Tokyo.RunAsync("rm -r ccr-artemis; systemctl start $unit");
        await Osaka.RunAsync("systemctl start $unit");
        await site.ServesAsync();
        await Site.ProtectedAsync(Osaka);
    }

    private async Task ShutdownSwitchesOverAsync()
    {
        await Osaka.RunAsync("systemctl --no-block start poweroff.target");
        await Tokyo.RunAsync("soon eval 'journalctl -u $unit | grep \"is being switched over: it goes on here\"'");
        await Until.TrueAsync(() => !Osaka.IsOn, "osaka is off", limitMs: 120_000);
    }

    private Task<string> EmptyWitnessAsync() =>
        site.Kyoto.RunAsync($"cd {site.Kyoto.Data}/artemis-witness; rm *; soon test -e identity; cut -c4- identity");
}
