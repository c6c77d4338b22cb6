using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Failover;

/// <summary>Ordinary servers fail over to a machine with other libraries and executables, and an empty /tmp.</summary>
[Needs(Site.Needs)]
public sealed partial class RuntimeFailoverTests(Site site) : IClassFixture<Site>
{
    [Fact]
    public Task ASP_NET_Core() =>
        FailOverAsync($"{DebianMachine.Dotnet}/dotnet /opt/shop/Ccr.Ledgers.dll --Logging:LogLevel:Default=Warning");

    [Fact]
    [Needs("javac")]
    [Trait("Category", "Soak")]
    public Task Java() => FailOverAsync("java /opt/shop/Orders.java");

    [Fact]
    [Needs("node haproxy")]
    [Trait("Category", "Soak")]
    public Task Node_behind_HAProxy() => FailOverAsync("node /opt/shop/orders.js");

    [Fact]
    [Needs("mariadbd")]
    [Trait("Category", "Soak")]
    public Task MariaDB() => FailOverAsync("python3 /opt/shop/mariadb_orders.py");

    [Fact]
    public Task The_commands_of_the_manual_fail_over_and_leave_each_node_its_directory() => site.TestAsync(async () =>
    {
        const string Node = "cd ccr/data; ls; sha256sum */tls/node.key */log/identity";
        string before = await site.Osaka.RunAsync(Node);
        await Site.InstallAsync(site.Tokyo, Site.SmallShop);
        await site.Tokyo.RunAsync("install -o ccr /opt/shop/start.sh ccr");
        await Site.StartByHandAsync(site.Osaka, Site.Manual[1]);
        await Site.StartByHandAsync(site.Tokyo, Site.Manual[2]);
        await site.ServesAsync();
        await TypeAsync(site.Tokyo, "status");

        await site.LoseAsync(site.Tokyo);
        await site.ServesAsync();
        Assert.Equal(before, await site.Osaka.RunAsync(Node));

        await site.ReturnAsync(site.Tokyo);
        await Site.StartByHandAsync(site.Tokyo, Site.Manual[2]);
        Assert.Contains("is the backup", await TypeAsync(site.Tokyo, "status"), StringComparison.Ordinal);
        Assert.Contains("tokyo has taken", await TypeAsync(site.Osaka, "switchover"), StringComparison.Ordinal);
        await site.CheckLedgerAsync();
        Assert.Contains("stopped at checkpoint", await TypeAsync(site.Tokyo, "stop"), StringComparison.Ordinal);
    });

    private static Task<string> TypeAsync(DebianMachine machine, string verb) =>
        machine.RunAsync("runuser -u ccr -- " + Site.Fence("docs/ARTEMIS-SERVICE.md", $"artemis {verb}")[0]);

    private Task FailOverAsync(string command) => site.TestAsync(async () =>
    {
        await site.StartUnitsAsync(command);
        await site.Tokyo.RunAsync("""
            listens() { read -r pid _ 2>&- <$group/member && nsenter -n -t $pid ss -ltn | grep :8080; }
            soon listens
            """);
        await site.ServesAsync();
        await Site.ProtectedAsync(site.Tokyo);

        await site.LoseAsync(site.Tokyo);

        await site.CheckLedgerAsync();
    });
}
