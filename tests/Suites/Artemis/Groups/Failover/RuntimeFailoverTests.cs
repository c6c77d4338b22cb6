using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Failover;

/// <summary>Ordinary servers fail over to a machine with other libraries and executables, and an empty /tmp.</summary>
[Needs(Site.Needs)]
[Trait("Category", "Long")]
public sealed partial class RuntimeFailoverTests(Site site) : IClassFixture<Site>
{
    [Fact]
    public Task ASP_NET_Core() =>
        FailOverAsync($"{DebianMachine.Dotnet}/dotnet /opt/shop/Ccr.Ledgers.dll --Logging:LogLevel:Default=Warning");

    [Fact]
    [Needs("javac")]
    public Task Java() => FailOverAsync("java /opt/shop/Orders.java");

    [Fact]
    [Needs("node haproxy")]
    public Task Node_behind_HAProxy() => FailOverAsync("node /opt/shop/orders.js");

    [Fact]
    [Needs("mariadbd")]
    public Task MariaDB() => FailOverAsync("python3 /opt/shop/mariadb_orders.py");

    [Fact]
    [Needs("node redis-server")]
    public Task SQLite_Redis_and_Node_agree_after_every_move() => MoveAsync("sqlite sqlite-wal outside redis node");

    [Theory]
    [InlineData("sqlite")]
    [InlineData("sqlite-wal")]
    [InlineData("redis")]
    [InlineData("node")]
    [Needs("node redis-server")]
    public Task One_store_survives_every_move(string store) => MoveAsync(store);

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
        machine.RunAsync("runuser -u ccr -- " + Site.Fence("docs/artemis/service.md", $"artemis {verb}")[0]);

    private Task<string> ListensAsync() => site.Tokyo.RunAsync("""
        listens() { read -r pid _ 2>&- <$group/member && nsenter -n -t $pid ss -ltn | grep :8080; }
        soon listens
        """);

    /// <summary>A switchover and the way back, and a failover and the way back. A new run reads the files.</summary>
    private Task MoveAsync(string stores) => site.TestAsync(async () =>
    {
        const string Orders = """
            python3 -c 'import urllib.request as r; print(r.urlopen("http://10.0.0.100:443/").read().decode())'
            """;
        await site.StartUnitsAsync($"python3 /opt/shop/stored_orders.py {stores}");
        await ListensAsync();
        await SwitchOverAsync(site.Tokyo);
        await SwitchOverAsync(site.Osaka);
        await site.ServesAsync();
        await Site.ProtectedAsync(site.Tokyo);
        await site.LoseAsync(site.Tokyo);
        await site.ServesAsync();
        await site.ReturnAsync(site.Tokyo);
        await site.Tokyo.RunAsync("systemctl start $unit");
        await SwitchOverAsync(site.Osaka);
        await site.CheckLedgerAsync();

        string orders = await site.Kyoto.RunAsync(Orders);
        await site.Tokyo.RunAsync(
            "artemis stop shop --terminate; soon eval '! systemctl is-active $unit'; systemctl start $unit");
        await ListensAsync();
        Assert.Equal(orders, await site.Kyoto.RunAsync($"soon {Orders} 2>/dev/null"));
    });

    /// <summary>A switchover is rejected while a trial restore is due, which a new kind of file can cause.</summary>
    private async Task SwitchOverAsync(DebianMachine from)
    {
        await site.ServesAsync();
        await Site.ProtectedAsync(from);
        await from.RunAsync("soon artemis switchover shop");
    }

    private Task FailOverAsync(string command) => site.TestAsync(async () =>
    {
        await site.StartUnitsAsync(command);
        await ListensAsync();
        await site.ServesAsync();
        await Site.ProtectedAsync(site.Tokyo);

        await site.LoseAsync(site.Tokyo);

        await site.CheckLedgerAsync();
    });
}
