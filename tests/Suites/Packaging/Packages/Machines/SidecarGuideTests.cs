namespace Ccr.Packages.Machines;

/// <summary>The first steps of the sidecar's guide under a real systemd, on a machine without .NET.</summary>
[Trait("Category", "Long")]
public sealed class SidecarGuideTests
{
    private const string Guide = "docs/sidecar/getting-started.md";
    private const string Debian = "apt-get install", Archive = "tar -xf", Start = "systemctl enable";

    /// <summary>The guide's blocks of commands that need a whole machine, and run here.</summary>
    internal static IEnumerable<string> Blocks =>
        ((string[])[Debian, Archive, Start]).Select(words => Manual.Commands(Guide, words));

    [Theory]
    [InlineData(Debian, "dpkg -i dist/ccr_*.deb")]
    [InlineData(Archive, "systemctl restart ccr-sidecar@shop")]
    public async Task Each_package_gives_a_sidecar_that_commits(string installation, string upgrade)
    {
        await using ThrowawayMachine machine = await OperatorPageTests.BootAsync();
        await machine.RunAsync($"mount -t tmpfs none '{ThrowawayMachine.Dotnet}'");
        await machine.RunAsync(Manual.Commands(Guide, installation));
        await machine.RunAsync($"""
            cd /var/tmp; useradd postgres
            cat >grants.sql <<'END'
            {Manual.Fences(Guide, "sql")[0]}
            {Manual.Fences(Guide, "sql")[1]}
            END
            cat >shop.json <<'END'
            {Manual.Fences(Guide, "jsonc")[0]}
            END
            runuser -u postgres -- env PATH='{PostgreSqlPrograms.Directory}':$PATH PGHOST=127.0.0.1 bash -ec "
              initdb data --no-sync
              pg_ctl start -D data -l data/log -o '-k /tmp'
              psql -c \"CREATE ROLE shop LOGIN PASSWORD 'secret'\" -c 'CREATE DATABASE orders' \
                -c 'CREATE DATABASE stock'
              for name in orders stock; do
                psql \$name -c 'CREATE TABLE sales (id uuid); GRANT INSERT ON sales TO shop'
                sed s/orders/\$name/ grants.sql | psql -v ON_ERROR_STOP=1 \$name
              done
              pg_ctl restart -D data -l data/log"
            {Manual.Commands(Guide, Start)}
            """);

        await SellAsync(machine, "1\n1");
        Assert.Equal("ccr-shop", await machine.RunAsync("ps -o user= $(systemctl show -P MainPID ccr-sidecar@shop)"));
        Assert.Empty(await machine.RunAsync("journalctl -q -p warning -u ccr-sidecar@shop"));
        Assert.EndsWith(
            "Add it to the sidecar's group.\n3",
            await machine.RunAsync(
                "runuser -u nobody -- ccr-sidecar run --socket /run/ccr-sidecar/shop/ccr.sock -- true || echo $?"),
            StringComparison.Ordinal);
        Assert.Equal("closed", await machine.RunAsync(
            "runuser -u www-data -- test -r /etc/ccr/sidecar/shop.json || echo closed"));

        await machine.RunAsync(upgrade);
        await SellAsync(machine, "2\n2");
    }

    private static async Task SellAsync(ThrowawayMachine machine, string counts)
    {
        string start = $"cd /; PATH='{PostgreSqlPrograms.Directory}':$PATH";
        await machine.RunAsync($"{start}\n{Manual.Commands(Guide, "$SALE")}");
        Assert.Equal(counts, await machine.RunAsync($"""
            {start}
            for name in orders stock; do psql -h 127.0.0.1 -U postgres $name -Atc 'SELECT count(*) FROM sales'; done
            """));
    }
}
