using Ccr.CcrManager;
using Ccr.Client;

namespace Ccr.Runtime.Tests;

/// <summary>Settings as people write them, and the place of the log.</summary>
public sealed class SettingsTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [InlineData("did you mean LogFolder", "Ccr:LogFoldr=x")]
    [InlineData("ConnectionStrings:orders", "Ccr:Databases:orders:Kind=pg")]
    [InlineData("is no kind of database", "Ccr:Databases:a:Kind=sqlserver", "ConnectionStrings:a=x")]
    [InlineData("is a string", "Ccr:Databases:orders=Host=x")]
    [InlineData("connection string of 'a'", "Ccr:Databases:a:Connection=Hots=x")]
    [InlineData("It is a URL", "Ccr:Databases:a:Connection=mssql://me:secret@db.invalid/a?sslmode=require")]
    [InlineData("Set Ccr:NodeFolder", "Ccr:Node=tokyo")]
    [InlineData("remove one", "Ccr:NodeFolder=tokyo")]
    [InlineData("not a valid address for the service billing", "Ccr:Services:billing=billing:8080")]
    [InlineData("Ccr:DatabasesDecide", "Ccr:DatabasesDecide=perhaps")]
    [InlineData("standby-never-promoted:NAME, disposable-database:NAME or etcd-without-tls", "Ccr:AcceptedRisks=all")]
    [InlineData("entry 'disposable-database:'", "Ccr:AcceptedRisks:0=disposable-database:")]
    [InlineData("entry 'stock'", "Ccr:AcceptedRisks:disposable-database=stock")]
    public async Task A_wrong_setting_stops_the_start_with_its_cause(string cause, params string[] settings)
    {
        Exception refused = await Assert.ThrowsAnyAsync<Exception>(() => CcrRuntime.StartAsync(
            ccr => ccr.UseConfiguration(Configuration([$"Ccr:LogFolder={Folder}", .. settings]))));

        Assert.Contains(cause, refused.Message);
        Assert.DoesNotContain("secret", refused.ToString());
        Assert.Empty(Directory.GetFileSystemEntries(Folder));
    }

    [Theory]
    [InlineData("Ccr:AcceptedRisks=standby-never-promoted:reports, disposable-database:Stock")]
    [InlineData("Ccr:AcceptedRisks:0=standby-never-promoted:reports", "Ccr:AcceptedRisks:1=disposable-database:stock")]
    public void Accepted_risks_are_a_list_or_one_string(params string[] settings)
    {
        CcrSetup setup = new(
            new CcrBuilder().AddMariaDb("stock", "Server=127.0.0.1"), Configuration(settings), null, "shop");

        Assert.All([setup.Recovery.Risks(), setup.Databases["stock"].Risks], risks =>
        {
            Assert.True(risks.IsNeverPromoted("reports") && risks.IsDisposable("stock"));
            Assert.False(risks.IsNeverPromoted("stock") || risks.IsDisposable("reports") || risks.HasEtcdWithoutTls);
        });
    }

    [Theory]
    [InlineData("Shop.Web", "^shop-web-1$")]
    [InlineData("Contoso.Ordering.BackgroundTasks", "^contoso-order-[0-9a-f]{6}-1$")]
    [InlineData("受注", "^app-[0-9a-f]{6}-1$")]
    public async Task Any_name_of_a_program_gives_a_node(string name, string node)
    {
        await using CcrRuntime ccr = await StartAsync([], ccr => ccr.UseName(name));
        Assert.Matches(node, Path.GetFileName(ccr.NodeFolder));
    }

    [Fact]
    public async Task A_folder_that_cannot_be_used_names_its_setting()
    {
        await File.WriteAllTextAsync($"{Folder}/file", "");
        Assert.Contains("Ccr:LogFolder", (await Assert.ThrowsAsync<IOException>(
            () => StartAsync([], ccr => ccr.UseLog($"{Folder}/file/log")))).Message);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_server_that_prepares_nothing_stops_the_start_and_another_can_take_its_name()
    {
        await using PostgreSqlCluster stock = await PostgreSqlCluster.StartNewAsync("max_prepared_transactions=0");
        Db wrong = await DatabaseAsync("orders", cluster: stock), right = await DatabaseAsync("orders");

        CcrRefusedException refused = await Assert.ThrowsAsync<CcrRefusedException>(() => StartAsync([wrong]));
        Assert.StartsWith("orders: max_prepared_transactions is 0", refused.Message);

        await using CcrRuntime ccr = await StartAsync([right]);
        Assert.EndsWith("-1", ccr.NodeFolder);
    }

    [Fact]
    [Needs("Linux")] // its log is in a directory
    public async Task A_database_out_of_reach_is_replaced_only_where_nothing_can_be_left_in_it()
    {
        Db first = await DatabaseAsync("orders", true), second = await DatabaseAsync("orders");
        await (await StartAsync([first with { Own = "mistyped" }])).DisposeAsync();
        await using (CcrRuntime corrected = await StartAsync([first]))
        {
            await WriteAsync(corrected, 1, first);
        }

        first.Gate.Shut();
        await using (CcrRuntime moved = await StartAsync([second]))
        {
            await WriteAsync(moved, 1, second);
            second.Gate.Shut(); // before the manager's last look
        }

        first.Gate.Open();
        CcrRefusedException refused = await Assert.ThrowsAsync<CcrRefusedException>(() => StartAsync([first]));
        Assert.Contains("delete that directory", refused.Message);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_new_user_is_taken_when_the_old_one_is_gone(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        await orders.AskAsync($"CREATE USER {orders.Own}" + (isMariaDb ? $"; GRANT ALL ON *.* TO {orders.Own}" : ""));
        await using (await StartAsync([orders with { User = orders.Own }]))
        {
            orders.Gate.Shut();
        }

        await orders.AskAsync($"DROP USER {orders.Own}");
        orders.Gate.Open();
        await using CcrRuntime ccr = await StartAsync([orders]);
        await WriteAsync(ccr, 1, orders);
        await AssertEndedAsync(1, isThere: true, orders);
        Assert.Empty(Seen.Lines("Recovery is not finished"));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Without_a_word_the_log_lies_with_the_users_data()
    {
        await using Worker worker = await Worker.StartAsync([], ("XDG_DATA_HOME", Folder));

        Assert.Equal($"{Folder}/ccr/ccr-testapp/ccr-testapp-1", worker.NodeFolder);
    }

    [Theory]
    [InlineData("/app/ccr", "container")]
    [InlineData("/data2/ccr", "container")]
    [InlineData("/data", null)]
    [InlineData("/my data/ccr", null)]
    [InlineData("/data/scratch/ccr", "pod")]
    public void Only_a_volume_outlives_its_container(string folder, string? vanishesWith)
    {
        string[] mounts =
        [
            "1 0 0:40 / / rw - overlay overlay rw",
            "2 1 8:1 /var/lib/docker/volumes/shop/_data /data rw master:1 - ext4 /dev/sda1 rw",
            "3 2 8:1 /var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/s /data/scratch rw - ext4 /dev/sda1 rw",
            @"4 1 8:2 / /my\040data rw - xfs /dev/sdb rw",
        ];
        Assert.Equal(vanishesWith, ContainerStorage.WhereVanishing(folder, mounts)?.Split(' ')[^1]);
    }
}
