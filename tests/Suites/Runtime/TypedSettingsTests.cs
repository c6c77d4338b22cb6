using System.Data.Common;
using Ccr.Client;
using Ccr.Http;
using Ccr.Resources.Xa;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MySqlConnector;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Units, database URLs and misspelt settings in an application.</summary>
public sealed class TypedSettingsTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    [Trait("Category", "Integration")]
    public async Task Databases_given_by_URL_commit_together_and_are_found_again()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        await stock.AskAsync($"CREATE USER {stock.Own} IDENTIFIED BY 'p@s;s/\"+'; GRANT ALL ON *.* TO {stock.Own}");
        string[] settings =
        [
            $"Ccr:LogFolder={Folder}", $"ConnectionStrings:orders={UrlOf(orders)}", "Ccr:Databases:stock:Connection="
            + $"mariadb://{stock.Own}:p%40s;s%2F%22+@127.0.0.1:{stock.Gate.Port}/{stock.Own}?ssl-mode=DISABLED",
        ];
        for (int row = 1; row <= 2; row++)
        {
            await using CcrRuntime ccr = await CcrRuntime.StartAsync(
                ccr => ccr.UseConfiguration(Configuration(settings)).UseLoggerFactory(Seen).AddPostgreSql("orders"));
            await WriteAsync(ccr, row, orders, stock);
            await AssertEndedAsync(row, isThere: true, orders, stock);
        }

        Assert.Empty(Seen.Lines("is not valid"));
    }

    [Fact]
    public async Task A_node_takes_a_URL_from_any_client()
    {
        Db orders = await DatabaseAsync("orders");
        using IHost node = await StartNodeAsync();
        await using (CcrClient client = await CcrClient.ConnectAsync(new NodeLayout(NodeFolder).ManagerSocket))
        {
            Assert.DoesNotContain("cannot be reached", await client.RegisterDatabaseAsync(
                new CcrDatabase("orders", "pg", UrlOf(orders)) { Driver = "Npgsql.NpgsqlFactory, Npgsql" }));
        }

        await node.StopAsync();
    }

    [Theory]
    [InlineData("postgresql://db", "Host=db")]
    [InlineData("postgres://a%20b:p@ss@[::1]:5433/my%20db", "Host=::1;Port=5433;Username=a b;Database=my db")]
    [InlineData("postgres:///shop?host=/run/postgresql&user=u", "Host=/run/postgresql;Username=u;Database=shop")]
    [InlineData("postgres://%2Frun%2Fpg/shop", "Host=/run/pg;Database=shop")]
    [InlineData(
        "postgres://a:1,b:2/?target_session_attrs=read-write", "Host=a:1,b:2;TargetSessionAttributes=read-write")]
    [InlineData(
        "postgres://db?sslmode=verify-full&sslrootcert=ca.pem&sslcert=c&sslkey=k&channel_binding=require",
        "Host=db;SslMode=VerifyFull;RootCertificate=ca.pem;SslCertificate=c;SslKey=k;ChannelBinding=Require")]
    [InlineData(
        "postgres://db?connect_timeout=3&application_name=x&schema=s&options=-c%20a%3Db&MaxPoolSize=5",
        "Host=db;Timeout=3;ApplicationName=x;SearchPath=s;Options=\"-c a=b\";MaxPoolSize=5")]
    [InlineData(
        "mysql://u@db:3307/shop?ssl-mode=VERIFY_IDENTITY&ssl-ca=ca&ssl-cert=c&ssl-key=k&connect-timeout=3&charset=utf8",
        "Server=db;Port=3307;User=u;Database=shop;SslMode=VerifyFull;SslCa=ca;SslCert=c;SslKey=k;ConnectionTimeout=3;"
        + "CharSet=utf8")]
    public async Task A_URL_means_what_it_means_to_the_databases_own_tools(string url, string keywords)
    {
        bool isMySql = url[0] == 'm';
        Assert.Equal(await ReadAsync(keywords), await ReadAsync(url));

        async Task<string[]> ReadAsync(string text)
        {
            await using DbDataSource source =
                (isMySql ? XaDatabase.MySql("a", text) : XaDatabase.PostgreSql("a", text)).Source;
            DbConnectionStringBuilder settings = isMySql ? new MySqlConnectionStringBuilder(source.ConnectionString)
                : new NpgsqlConnectionStringBuilder(source.ConnectionString);
            return [.. settings.ConnectionString.Split(';').Order(StringComparer.Ordinal)];
        }
    }

    [Theory]
    [InlineData("postgres://me:sec/ret@db/a", "percent-encoded")]
    [InlineData("postgres://me:12/secret@db/a", "percent-encoded")]
    [InlineData("postgres://me:12?secret=x@db/a", "percent-encoded")]
    [InlineData("jdbc:postgresql://db/a?password=secret", "write postgres://")]
    [InlineData("mysql://me:secret@db/a", "the kind is postgresql")]
    [InlineData("postgres://me:secret@db/a?sslmod=require", "sslmod")]
    public void A_URL_that_cannot_be_used_is_rejected_without_its_password(string url, string cause)
    {
        ArgumentException rejected = Assert.Throws<ArgumentException>(() => XaDatabase.PostgreSql("a", url));
        Assert.Contains(cause, rejected.Message);
        Assert.DoesNotContain("sec", rejected.Message);
    }

    [Fact]
    public async Task Every_section_takes_units_and_warns_of_what_it_ignores()
    {
        using IHost host = HostOf(
            services => services.AddCcr(), $"Ccr:LogFolder={Folder}", "Ccr:ServeAs=billing",
            "Ccr:RecoveryTimeoutMs=5s", "Ccr:LogLimitBytes=256MB", "Ccr:ScanIntervalMs=1min", "CcrEmbedded:QuietMs=2s",
            "CcrService:RequestWaitMs=3s", "CcrService:OneRequestAtTime=false", "Ccr:Access:Grup=ccr",
            "CcrEmbedded:SlotMax=2", "Ccr:Services=http://billing/", "CcrService:Name=other");
        await host.StartAsync();
        await host.StopAsync();

        string[] expected =
        [
            "did you mean OneRequestAtATime?", "did you mean Group?", "did you mean SlotsMax?",
            "Ccr:Services is a single value", "CcrService:Name is ignored",
        ];
        Assert.All(expected, words => Assert.StartsWith("Warning", Assert.Single(Seen.Lines(words))));
    }

    [Fact]
    public async Task A_wrong_value_in_a_section_that_is_not_used_stops_no_start()
    {
        using IHost host = HostOf(all => all.AddCcr(), $"Ccr:LogFolder={Folder}", "CcrService:RequestWaitMs=x");
        await host.StartAsync();
        await host.StopAsync();
        Assert.StartsWith("Warning", Assert.Single(Seen.Lines("CcrService:RequestWaitMs")));
    }

    [Fact]
    public void AddCcrService_reads_its_section_the_same_way()
    {
        using IHost host = HostOf(
            services => services.AddCcrService(), "CcrService:RequestWaitMs=3s", "CcrService:Nme=billing");
        Assert.Equal(3_000, host.Services.GetRequiredService<IOptions<CcrServiceOptions>>().Value.RequestWaitMs);
        Assert.Single(Seen.Lines("did you mean Name?"));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_variable_in_the_logs_path_is_expanded()
    {
        await using Worker worker = await Worker.StartAsync(["Ccr:LogFolder=${STATE}/log"], ("STATE", Folder));
        await worker.KillAsync();
        Assert.StartsWith($"{Folder}/log/", worker.NodeFolder);
    }

    private static string UrlOf(Db one) =>
        $"postgres://{one.User}@127.0.0.1:{one.Gate.Port}/{one.Own}?sslmode=disable&gssencmode=disable";
}
