using Ccr.Client;
using Mono.Cecil;

namespace Ccr.Runtime.Tests;

/// <summary>A program runs with a copy of a driver in which members have other names.</summary>
[Trait("Category", "Long")]
public sealed class MissingMemberTests(Servers servers, ITestOutputHelper output) : OnePhaseTest(servers, output)
{
    private const string Program = "Ccr.TestApp";

    /// <summary>The runner may use a precompiled copy of the build, whose assemblies cannot be rewritten.</summary>
    private static readonly string Built =
        Path.Combine(ThisBuild.Artifacts, "bin", Program, new DirectoryInfo(AppContext.BaseDirectory).Name);

    [Theory]
    [InlineData("NpgsqlConnector", "_socket")]
    [InlineData("NpgsqlConnector", "Connection")]
    public async Task Assisted_mode_is_rejected_if_a_timeout_could_not_stop_its_connections(string type, string member)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Rename("Npgsql", type, member);

        string printed = await RunAsync(orders.Text, stock.Text, "assisted-timeout", "sale");

        await AssertEndedAsync(1, isThere: false, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
        Assert.Matches($"assisted-timeout: NotSupportedException: .*{type}.{member}", printed);
    }

    [Theory]
    [InlineData("NpgsqlConnection", "Notice")]
    [InlineData("PostgresNotice", "Routine")]
    public async Task Only_a_server_with_synchronous_standbys_needs_the_notices(string type, string member)
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", cluster: server);
        Rename("Npgsql", type, member);
        await RunAsync(orders.Text, stock.Text, "sale");
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(server);

        string printed = await RunAsync(orders.Text, stock.Text, "sale", "assisted");

        await AssertEndedAsync(1, isThere: true, orders, stock);
        await AssertEndedAsync(2, isThere: false, orders, stock);
        Assert.Matches($"sale: .*{type}.{member}", printed);
    }

    [Fact]
    public async Task A_session_that_keeps_an_old_reader_is_not_used_again()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Change("Npgsql", module =>
        {
            Rename(module, "NpgsqlDataReader", "UnbindIfNecessary");
            Rename(module, "NpgsqlConnector", "CommandLogger"); // so the commit uses the session's reader
        });

        Assert.Contains("The old reader is closed.", await RunAsync(orders.Text, stock.Text, "old-reader"));
    }

    [Fact]
    public async Task SQLite_is_rejected_if_its_rollbacks_cannot_be_seen()
    {
        Db stock = await DatabaseAsync("stock");
        Rename("Microsoft.Data.Sqlite", "SqliteTransaction", "ExternalRollback");

        string printed = await RunAsync(Cart, stock.Text, "begin-again");

        await AssertEndedAsync(1, isThere: false, stock);
        Assert.Matches("DriverException: .*SqliteTransaction.ExternalRollback", printed);
    }

    [Theory]
    [InlineData(11, true)]
    [InlineData(12, false)]
    public async Task Only_a_tested_major_version_of_Npgsql_gets_simple_queries(int major, bool isDirect)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await orders.AskAsync("""
            CREATE TABLE seen (query text);
            CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
                AS $$ BEGIN INSERT INTO seen VALUES (current_query()); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER note AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note()
            """);
        Change("Npgsql", module => module.Assembly.Name.Version = new(major, 99, 0, 0));

        await RunAsync(orders.Text, stock.Text, "sale");

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Equal(isDirect, (await orders.AskAsync("SELECT query FROM seen")).Contains(';'));
    }

    [Fact]
    public async Task Transactions_work_without_the_private_members_of_all_conveniences()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        ILookup<bool, NamedMember> members = NpgsqlNames.Rows.Concat(MySqlNames.Rows)
            .SelectMany(use => use.Members, (use, member) => (use.IsGuarantee, member))
            .ToLookup(one => one.IsGuarantee, one => one.member);
        foreach (IGrouping<string, NamedMember> some in members[false].Except(members[true]).GroupBy(m => m.Library))
        {
            Change(some.Key, module => some
                .SelectMany(member => MembersOf(module.GetType(member.TypeName)).Where(one => one.Name == member.Name))
                .Where(one => one is not MethodDefinition method || method is { IsAssembly: true, IsVirtual: false })
                .Where(one => !one.IsSpecialName).ToList().ForEach(one => one.Name += "Renamed"));
        }

        string printed = await RunAsync(
            orders.Text, stock.Text.Replace("Host=", "Server=", StringComparison.Ordinal), "source");

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Contains("NpgsqlConnection.Connector", printed);
        Assert.Contains("ServerSession.m_socket", printed);
    }

    [Theory]
    [InlineData("Npgsql", "MetricsReporter", "Reporters")]
    [InlineData("Npgsql", "VolatileResourceManager", "_connector")]
    [InlineData("MySqlConnector", "ConnectionPool", "s_allPools")]
    public async Task A_driver_without_a_member_of_the_watchers_stops_the_start(string name, string type, string member)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Rename(name, type, member);

        string printed = await RunAsync(orders.Text, stock.Text, "sale");

        await AssertEndedAsync(1, isThere: false, orders, stock);
        Assert.Matches($"NotSupportedException: .*{name}, Version=.*{type}.{member}", printed);
    }

    [Theory]
    [InlineData("Npgsql")]
    [InlineData("db.query.text")]
    [InlineData("db.namespace")]
    public async Task A_driver_that_has_renamed_its_spans_or_a_tag_stops_the_start(string name)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Change("Npgsql", module => module.GetType("Npgsql.NpgsqlActivitySource").Methods
            .SelectMany(method => method.Body.Instructions).Where(one => name.Equals(one.Operand)).ToList()
            .ForEach(one => one.Operand = "renamed"));

        string printed = await RunAsync(orders.Text, stock.Text, "sale");

        await AssertEndedAsync(1, isThere: false, orders, stock);
        Assert.Contains("Ccr does not see the commands of Npgsql, Version=", printed);
    }

    private static IEnumerable<IMemberDefinition> MembersOf(TypeDefinition type) =>
        [.. type.Events, .. type.Properties, .. type.Fields, .. type.Methods];

    private static void Rename(ModuleDefinition module, string type, string member) =>
        MembersOf(module.Types.Single(one => one.Name == type)).First(one => one.Name == member).Name += "Renamed";

    private void Rename(string library, string type, string member) =>
        Change(library, module => Rename(module, type, member));

    private void Change(string library, Action<ModuleDefinition> change)
    {
        using DefaultAssemblyResolver resolver = new();
        resolver.AddSearchDirectory(Built);
        using ModuleDefinition module =
            ModuleDefinition.ReadModule($"{Built}/{library}.dll", new() { AssemblyResolver = resolver });
        change(module);
        module.Write($"{Folder}/{library}.dll");
    }

    private async Task<string> RunAsync(params string[] words)
    {
        foreach (string path in Directory.GetFileSystemEntries(Built))
        {
            string copy = Path.Combine(Folder, Path.GetFileName(path));
            if (!Path.Exists(copy))
            {
                _ = File.Exists(path) ? new FileInfo(path).CopyTo(copy) : Directory.CreateSymbolicLink(copy, path);
            }
        }

        TestCommand command = new(["dotnet", $"{Program}.dll", "lookup", .. words]) { Directory = Folder };
        ProcessResult result = await (command with { Limit = TimeSpan.FromMinutes(2) }).RunAsync(expected: null);
        Output.WriteLine(result.Output + result.Error);
        return result.Output + result.Error;
    }
}
