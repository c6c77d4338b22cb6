namespace Ccr.Packages.Machines;

/// <summary>The Debian package under a real dpkg and systemd, on a machine without .NET.</summary>
[Trait("Category", "Long")]
public sealed class DebianTests : IAsyncLifetime
{
    private const string Traces = """
        find /etc /usr/bin /usr/lib/systemd /var/lib -name 'ccr*' -prune
        find /usr/lib /usr/share /usr/share/doc -maxdepth 1 -name 'ccr*'
        pgrep -lu ccr || true
        systemctl list-units --all --no-legend 'ccr*'
        """;

    private ThrowawayMachine _machine = null!;
    private string _deb = "";

    public async ValueTask InitializeAsync()
    {
        _deb = Directory.GetFiles(await Checkout.PackAsync(Checkout.Programs), "*.deb").Single();
        _machine = await ThrowawayMachine.BootAsync();
        await _machine.RunAsync($"mount -t tmpfs none '{ThrowawayMachine.Dotnet}'");
    }

    public ValueTask DisposeAsync() => _machine?.DisposeAsync() ?? ValueTask.CompletedTask;

    [Fact]
    public async Task It_installs_runs_three_services_upgrades_and_leaves_nothing_but_the_data()
    {
        await _machine.RunAsync($"apt-get install '{_deb}'");
        await _machine.CommitAsync("alice write 1");
        Assert.Empty(await _machine.RunAsync("dpkg --verify ccr; journalctl -q -p warning -u 'ccr-*'"));
        await EachLoadedLibraryIsADependencyAsync();
        Assert.DoesNotContain(" ./lib/", await _machine.RunAsync($"dpkg-deb -c '{_deb}'"), StringComparison.Ordinal);
        Assert.Matches("<.+@.+>", await _machine.RunAsync($"dpkg-deb -f '{_deb}' Maintainer"));
        await OnlyMembersOfTheGroupGetInAsync();

        // A killed manager comes back.
        await _machine.RunAsync("""
            kill -9 $(systemctl show -P MainPID ccr-manager)
            soon eval 'journalctl -u ccr-manager | grep "epoch 2) is up"'
            """);

        // An upgrade keeps settings and data, and the node's name although the machine has another one now.
        await _machine.RunAsync($"sed -i s/7400/7500/ /etc/ccr/node.json; hostname osaka; dpkg -i '{_deb}'");
        Assert.Contains("1 -> 2", await _machine.CommitAsync("alice add 1"), StringComparison.Ordinal);
        await _machine.RunAsync("ccrctl --data /var/lib/ccr/tokyo status | grep :7500");
        await _machine.RunAsync("ccrctl status | grep :7500"); // it finds the installed node

        string advice = await _machine.RunAsync("dpkg --remove ccr; test -f /etc/ccr/node.json; dpkg --purge ccr");
        Assert.Equal("/var/lib/ccr", await _machine.RunAsync(Traces));
        await _machine.RunAsync(advice.Split("in doubt: ")[1].Split('\n')[0]);
        Assert.Empty(await _machine.RunAsync("grep ccr /etc/passwd /etc/group || find /var/lib -name 'ccr*'"));
    }

    [Fact]
    public async Task Wrong_settings_do_not_break_dpkg_and_a_disabled_service_stays_so()
    {
        string printed = await _machine.RunAsync($"mkdir /etc/ccr; echo '[' >/etc/ccr/node.json; dpkg -i '{_deb}'");
        Assert.Contains("did not start: see journalctl", printed, StringComparison.Ordinal);

        await _machine.RunAsync($"rm /etc/ccr/node.json; systemctl disable ccr-files; dpkg -i '{_deb}'");
        Assert.Equal("ccr-location\nccr-manager", await _machine.RunAsync("ps -o comm= -u ccr | sort"));
        await _machine.RunAsync("dpkg --purge ccr");
        Assert.Equal("/var/lib/ccr", await _machine.RunAsync(Traces));
    }

    // The machine has all libraries of this one, so a missing dependency would not show by itself.
    private async Task EachLoadedLibraryIsADependencyAsync()
    {
        string[] declared = (await _machine.RunAsync($"dpkg-deb -f '{_deb}' Depends")).Split(' ', ',');
        string loaded = await _machine.RunAsync("""
            for id in $(pgrep -u ccr); do grep -o '/lib/[^/]*-linux-gnu/.*' /proc/$id/maps; done |
              sort -u | sed 's/^/*/' | xargs dpkg -S | cut -d : -f 1 | sort -u
            """);
        Assert.Contains("libssl3", loaded, StringComparison.Ordinal);
        Assert.Empty(loaded.Split('\n').Except(declared));
    }

    private async Task OnlyMembersOfTheGroupGetInAsync() => await _machine.RunAsync("""
        cd /; useradd ledger
        if runuser -u ledger -- ccrctl --data /var/lib/ccr/tokyo status; then exit 1; fi
        { runuser -u ledger -- ccrctl status 2>&1 || true; } | grep 'may not read /etc/ccr/node.json'
        usermod -aG ccr ledger
        runuser -u ledger -- ccrctl --data /var/lib/ccr/tokyo run 'tokyo.files:bob write 1'
        userdel ledger
        """);
}
