using System.Data.Common;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Transactions;
using Ccr.Ccrctl;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Health says whether transactions work, and readiness whether this replica does.</summary>
public sealed class ApplicationHealthTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Failing_statements_are_a_problem_and_wanted_rollbacks_are_not(bool usesNode)
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: usesNode);
        using IHost? node = usesNode ? await StartNodeAsync() : null;
        using IHost host = HostOf(
            services => services.AddCcr(ccr => _ = usesNode ? ccr.UseNode(NodeFolder) : ccr.UseLog(Folder)),
            stock.Settings);
        await host.StartAsync();
        for (int i = 0; i < 6; i++)
        {
            using TransactionScope scope = Scope();
            await InsertAsync(await CcrOf(host).OpenAsync("stock"), i);
        }

        await Until.TrueAsync(() => JournalOf(host).Open.Length == 0, "all have ended");
        Assert.Empty(JournalOf(host).Failures);

        Assert.Contains("is at stock", await FailUntilAsync(host, host, "missing"));
        await host.StopAsync();
    }

    [Fact]
    public async Task A_conflict_is_a_failure_only_if_RunAsync_gives_up()
    {
        Db stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([stock]);
        int attempts = 0;

        await ccr.RunAsync(_ => ++attempts < 4 ? ConflictAsync() : Task.CompletedTask);
        Assert.Empty(ccr.Parts.Health.Journal.Failures);

        await Assert.ThrowsAnyAsync<DbException>(
            () => ccr.RunAsync(_ => ConflictAsync(), new CcrRunOptions { RetriesMax = 2 }));
        Assert.Equal("stock", Assert.Single(ccr.Parts.Health.Journal.Failures).Reason.Subject);

        async Task ConflictAsync() => await ExecuteAsync(
            await ccr.OpenAsync("stock"), "DO $$BEGIN RAISE 'again' USING ERRCODE = '40001'; END$$");
    }

    [Fact]
    public async Task A_replica_stays_ready_while_its_databases_are_down_but_not_while_it_is_drained()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using IHost host = HostOf(
            services => services.AddCcr(), SettingsOf(orders, stock));
        await host.StartAsync();
        await BecomesAsync(host, HealthStatus.Healthy);

        foreach (Db down in (Db[])[stock, orders])
        {
            down.Gate.Shut();
            await BecomesAsync(host, HealthStatus.Unhealthy, down.Name);
            Assert.Equal(HealthStatus.Healthy, await ReadinessAsync());
            down.Gate.Open();
            await BecomesAsync(host, HealthStatus.Healthy);
        }

        await CcrOf(host).Parts.Questions.AskAsync<Accomplished, DrainNode>(
            reference => new DrainNode(reference, true, "operator"), default);
        Assert.Equal(HealthStatus.Unhealthy, await ReadinessAsync());
        await host.StopAsync();

        async Task<HealthStatus> ReadinessAsync() => (await host.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => check.Name != "ccr")).Entries["ccr-ready"].Status;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_full_pool_is_not_blamed_on_the_database(bool isMariaDb)
    {
        Db orders = With(await DatabaseAsync("orders", isMariaDb), "Maximum Pool Size=1");
        IHost host = await StartReplicaAsync([$"Ccr:LogFolder={Folder}", .. orders.Settings]);
        await using DbConnection only = await CcrOf(host).Database("orders").Source.OpenConnectionAsync();

        await BecomesAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task An_authority_that_ends_soon_is_a_problem()
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest root = new("CN=authority", key, HashAlgorithmName.SHA256);
        root.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using X509Certificate2 authority = root.CreateSelfSigned(now.AddDays(-363), now.AddDays(2));
        using X509Certificate2 own = new CertificateRequest("CN=shop", key, HashAlgorithmName.SHA256).Create(
            authority.SubjectName, X509SignatureGenerator.CreateForECDsa(key), now.AddDays(-1), now.AddDays(90), [1]);
        string tls = Directory.CreateDirectory($"{Folder}/secret").FullName;
        await File.WriteAllTextAsync($"{tls}/ca.crt", authority.ExportCertificatePem());
        await File.WriteAllTextAsync($"{tls}/tls.crt", own.ExportCertificatePem());
        await File.WriteAllTextAsync($"{tls}/tls.key", key.ExportECPrivateKeyPem());

        IHost host = await StartReplicaAsync([
            .. SettingsOf(await DatabaseAsync("orders")), $"Ccr:CertificateDirectory={tls}", "Ccr:Listen=127.0.0.1:0"]);

        await BecomesAsync(host, HealthStatus.Degraded, "The authority CN=authority");
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_replica_shows_the_failures_of_another_until_that_one_is_gone()
    {
        Db stock = await DatabaseAsync("stock");
        IHost first = await StartReplicaAsync(SettingsOf(stock)), second = await StartReplicaAsync(SettingsOf(stock));

        await FailUntilAsync(first, second, $"At shop-r1 on {Environment.MachineName}");
        using StringWriter printed = new();
        Terminal pipe = new(printed, printed, TextReader.Null, interactive: false);
        Assert.Equal(2, await CommandLine.RunAsync(["check", "--store", stock.Text], pipe, default));
        Assert.Contains("transactions-failing stock", printed.ToString());
        await first.StopAsync();

        await BecomesAsync(second, HealthStatus.Healthy);
        Assert.Contains(CcrOf(second).Health.History.Ended, past => past.Problem.Kind == "transactions-failing");
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Ccrctl_check_reports_that_the_store_has_lost_writes()
    {
        Db stock = await DatabaseAsync("stock");
        IHost host = await StartReplicaAsync(SettingsOf(stock));
        using StringWriter printed = new();
        Terminal pipe = new(printed, printed, TextReader.Null, interactive: false);

        await stock.AskAsync("UPDATE ccr.slots SET beat = 0");

        await BecomesAsync(host, HealthStatus.Degraded);
        await Until.TrueAsync(
            async () => await CommandLine.RunAsync(["check", "--store", stock.Text], pipe, default) == 2
                && printed.ToString().Contains("store-degraded stock", StringComparison.Ordinal),
            "ccrctl reports it", 30_000);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Ccrctl_check_says_why_a_slot_is_not_taken_over()
    {
        Db stock = await DatabaseAsync("stock"), audit = await DatabaseAsync("audit", isMariaDb: true);
        await StartReplicaAsync(SettingsOf(stock, audit));
        await StopReplicasAsync();
        await stock.AskAsync("UPDATE ccr.slots SET status = 'unfinished'");

        Assert.True(await SaysAsync("No replica runs"));
        Assert.True(await SaysAsync("takeover-pending shop-r1"));
        await StartReplicaAsync(SettingsOf(stock));
        await Until.TrueAsync(() => SaysAsync("audit, which this program does not have"), "ccrctl says why", 60_000);
        Assert.True(await SaysAsync("takeover-failed shop-r1"));

        async Task<bool> SaysAsync(string words)
        {
            using StringWriter printed = new();
            Terminal pipe = new(printed, printed, TextReader.Null, interactive: false);
            await CommandLine.RunAsync(["check", "--store", stock.Text], pipe, default);
            return printed.ToString().Contains(words, StringComparison.Ordinal);
        }
    }

    /// <summary>All three need the same 20 seconds.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_neighbors_branch_a_foreign_branch_that_blocks_and_a_missing_file_Server_are_reported()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using IHost node = await StartNodeAsync();
        IHost ofNode = await StartReplicaAsync([$"Ccr:NodeFolder={NodeFolder}"]);
        await File.WriteAllTextAsync(Path.Combine(new NodeLayout(NodeFolder).FilesStateDirectory, "manager"), "");
        string[] settings = [.. SettingsOf(orders, With(stock, "Command Timeout=0")), InLog];
        IHost first = await StartReplicaAsync(settings), second = await StartReplicaAsync(settings);
        await orders.AskAsync("BEGIN; SELECT pg_advisory_xact_lock(8); PREPARE TRANSACTION 'harmless'");
        await stock.AskAsync("""
            CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql
                AS 'BEGIN PERFORM pg_advisory_xact_lock(7); RETURN NULL; END';
            CREATE CONSTRAINT TRIGGER wait AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION wait()
            """);
        await stock.AskAsync("BEGIN; SELECT pg_advisory_xact_lock(7); PREPARE TRANSACTION 'import'");
        Task sale = Task.Run(() => CcrOf(first).RunAsync(
            async stop =>
            {
                await InsertAsync(await CcrOf(first).OpenAsync("orders", stop), 1);
                await InsertAsync(await CcrOf(first).OpenAsync("stock", stop), 1);
            },
            new CcrRunOptions { Timeout = TimeSpan.FromMinutes(5) }));
        try
        {
            string health = await BecomesAsync(second, HealthStatus.Degraded, "shop-r1, whose replica is alive");
            Assert.Contains("import. Sessions wait for it", health);
            Assert.DoesNotMatch("harmless|Only the manager of its own log", health);
            Assert.Equal("its commit", Assert.Single(JournalOf(first).Open).WaitsFor);
            using StringWriter printed = new();
            Dictionary<string, string> variables = new() { ["ConnectionStrings__stock"] = stock.Text };
            Terminal pipe = new(printed, printed, TextReader.Null, interactive: false)
            {
                Variable = variables.GetValueOrDefault,
            };
            Assert.InRange(await CommandLine.RunAsync(["check", "--store", orders.Text], pipe, default), 1, 2);
            Assert.Matches("foreign-branches stock(?s:.*)import", printed.ToString());
            Assert.DoesNotContain("harmless", printed.ToString());
            await BecomesAsync(ofNode, HealthStatus.Degraded, "has had a file Server");
        }
        finally
        {
            await orders.AskAsync("ROLLBACK PREPARED 'harmless'");
            await stock.AskAsync("ROLLBACK PREPARED 'import'");
        }

        await sale;
        await BecomesAsync(second, HealthStatus.Healthy);
    }

    private static TransactionJournal JournalOf(IHost host) => CcrOf(host).Parts.Health.Journal;

    /// <summary>Runs transactions that fail at one replica, until another one's health has these words.</summary>
    private static async Task<string> FailUntilAsync(IHost failing, IHost asked, string words)
    {
        string health = "";
        await Until.TrueAsync(
            async () =>
            {
                await Assert.ThrowsAnyAsync<DbException>(async () =>
                {
                    using TransactionScope scope = Scope();
                    await ExecuteAsync(await CcrOf(failing).OpenAsync("stock"), "INSERT INTO missing VALUES (1)");
                });
                return (health = await HealthAsync(asked)).Contains(words, StringComparison.Ordinal);
            },
            $"the health has '{words}'", 60_000);
        Assert.StartsWith("Degraded", health);
        return health;
    }
}
