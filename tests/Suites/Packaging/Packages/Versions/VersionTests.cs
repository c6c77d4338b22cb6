using System.IO.Compression;
using Ccr.Demo;
using Ccr.Packages.FirstHour;

namespace Ccr.Packages.Versions;

/// <summary>The packages with the lowest versions of the drivers and EF Core, and in trimmed programs.</summary>
[Trait("Category", "Long")]
public sealed class VersionTests : IDisposable
{
    private const string Provider = "Npgsql.EntityFrameworkCore.PostgreSQL";
    private const string Sales = "SELECT string_agg(id::text, ' ' ORDER BY id) FROM sales";
    private const string Prepared = "SELECT count(*) FROM pg_prepared_xacts";

    private readonly Newcomer _user = new();

    public void Dispose() => _user.Dispose();

    [Fact]
    public async Task A_new_program_gets_the_lowest_versions_that_the_tests_run()
    {
        Shell terminal = await ProjectAsync(Reference("Ccr") + Reference("Ccr.EntityFrameworkCore"), "return 0;");

        string printed = await terminal.RunAsync("dotnet list package --include-transitive");

        Assert.Matches(@"> MySqlConnector +3\.1\.1\s", printed);
        Assert.Matches(@"> Npgsql +10\.0\.4\s", printed);
        Assert.Matches(@"> Microsoft\.EntityFrameworkCore\.Relational +10\.0\.16\s", printed);
    }

    [Theory]
    [InlineData("Ccr.Runtime", "Npgsql", "10.0.3")]
    [InlineData("Ccr.Runtime", "MySqlConnector", "2.6.2")]
    [InlineData("Ccr.EntityFrameworkCore", "Microsoft.EntityFrameworkCore.Relational", "8.0.11")]
    public async Task An_older_library_fails_the_restore(string package, string library, string version)
    {
        Shell terminal = await ProjectAsync(Reference(package) + Reference(library, version), "return 0;");

        (int code, string printed) = await terminal.TryAsync("dotnet restore -v q");

        Assert.NotEqual(0, code);
        Assert.Matches($"NU1605: .* {library} from .* to {version}", printed);
    }

    [Fact]
    public async Task The_package_for_Wolverine_allows_no_untested_major_version()
    {
        using ZipArchive package = await ZipFile.OpenReadAsync(
            Path.Combine(await Checkout.PackAsync("nuget"), $"Ccr.Wolverine.{Checkout.Version}.nupkg"));
        using StreamReader manifest = new(await package.GetEntry("Ccr.Wolverine.nuspec")!.OpenAsync());

        Assert.Matches(
            @"id=""WolverineFx\.RDBMS"" version=""\[6\.[0-9.]+, 7\.0\.0\)""", await manifest.ReadToEndAsync());
    }

    [Fact]
    [Needs("mariadbd")]
    public async Task A_worker_with_Npgsql_10_commits_and_recovers_without_AspNetCore()
    {
        await BuildWorkerAsync(
            Reference(Provider, "10.0.4") + Reference("Microting.EntityFrameworkCore.MySql", "10.0.12"));
        Assert.DoesNotContain("AspNetCore", await _user.In("app").RunAsync("cat out/app.runtimeconfig.json"));
        Assert.Contains(".NET 11, Npgsql 10, EF 10\n", await CommitAndRecoverAsync());

        (int code, string printed) = await _user.In("app").TryAsync("Ccr__ServeAs=billing out/app recover");
        Assert.NotEqual(0, code);
        Assert.Contains("dotnet add package Ccr.Http", printed);
    }

    [Fact]
    public async Task PublishAot_gets_a_warning_and_the_program_keeps_its_own_runtime_version()
    {
        Shell terminal = await ProjectAsync(Reference("Ccr"), "return 0;");
        Assert.Matches(
            "warning CCR003: .* native AOT.* PublishTrimmed",
            await terminal.RunAsync("dotnet build -v q -o out -p:PublishAot=true && out/app"));
        Assert.DoesNotContain("rollForward", await terminal.RunAsync("cat out/app.runtimeconfig.json"));
        Assert.DoesNotContain("CCR003", await terminal.RunAsync(
            "dotnet build -v q --no-restore -p:PublishAot=true -p:CcrCheckNativeAot=false"));
    }

    [Fact]
    public async Task A_trimmed_program_with_only_PostgreSQL_commits()
    {
        await using PostgreSqlCluster server = await ShopAsync();
        Shell terminal = await ProjectAsync(Reference("Ccr"), """
            using System.Data.Common;
            using System.Transactions;

            await using Ccr.CcrRuntime ccr = await Ccr.CcrRuntime.StartAsync(options => options.UseLog("log")
                .AddPostgreSql("orders", args[0], source => source.EnableParameterLogging())
                .AddPostgreSql("stock", args[1]).AddService("billing", args[2]));
            foreach (int id in new[] { 1, 2 })
            {
                using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
                foreach (string name in new[] { "orders", "stock" })
                {
                    await using DbCommand command = (await ccr.OpenAsync(name)).CreateCommand();
                    command.CommandText = $"INSERT INTO sales VALUES ({id})";
                    await command.ExecuteNonQueryAsync();
                }

                if (id == 2)
                    scope.Complete();
            }
            """);
        string closed = $"http://127.0.0.1:{KeptPort.Take()}/";
        await terminal.RunAsync($"""
            dotnet publish -v q -o out -p:PublishTrimmed=true -p:SuppressTrimAnalysisWarnings=true
            out/app '{server.ConnectionString("orders")}' '{server.ConnectionString("stock")}' {closed}
            """);
        Assert.Equal(("2", "2", "0"), await StateOfAsync(server));
    }

    /// <summary>The startup check makes each lookup of the name table, and warns of a trimmed member.</summary>
    [Fact]
    [Needs("mariadbd")]
    public async Task A_trimmed_program_keeps_the_members_that_Ccr_finds_by_name()
    {
        const string Table = "CREATE TABLE t (id int)", Rows = "SELECT count(*) FROM t";
        await using PostgreSqlCluster server = await ShopAsync();
        await using MariaDbInstance maria = await MariaDbInstance.StartNewAsync();
        await Task.WhenAll(
            server.ExecuteAsync(Table, "orders"), server.ExecuteAsync(Table, "stock"), maria.ExecuteAsync(Table));
        Shell terminal = await ProjectAsync(
            Reference("Ccr.Runtime") + Reference("Npgsql", "11.0.0") + Reference("Microsoft.Data.Sqlite", "11.0.1"),
            "await Ccr.TestApp.Lookup.LookupProgram.RunAsync(args);");
        await terminal.RunAsync($"cp '{ThisBuild.RepositoryRoot}tests/Programs/TestApp/Lookup/LookupProgram.cs' .");
        Assert.DoesNotContain(": Ccr.Client.", await terminal.RunAsync( // the table causes no warning
            "dotnet publish -v q -o out -p:PublishTrimmed=true -p:TrimmerSingleWarn=false "
            + "-p:TreatWarningsAsErrors=false"));

        string printed = await terminal.RunAsync($"""
            out/app '{server.ConnectionString("orders")}' '{server.ConnectionString("stock")}' \
                source assisted assisted-timeout old-reader 2>&1
            mkdir other && cd other
            ../out/app 'Data Source=cart.db' '{maria.ConnectionString()}' table source begin-again 2>&1
            """);

        Assert.DoesNotContain("Update Ccr", printed);
        Assert.Contains("The old reader is closed.", printed);
        Assert.Equal(
            ["2", "2", "1"],
            await Task.WhenAll(
                server.ScalarAsync(Rows, "orders"), server.ScalarAsync(Rows, "stock"), maria.ScalarAsync(Rows)));
    }

    private static string Reference(string id, string? version = null) =>
        $"""<PackageReference Include="{id}" Version="{version ?? Checkout.Version}" />""";

    private static async Task<PostgreSqlCluster> ShopAsync()
    {
        PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        foreach (string name in new[] { "orders", "stock" })
        {
            await server.ExecuteAsync($"CREATE DATABASE {name}");
            await server.ExecuteAsync("CREATE TABLE sales (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)", name);
        }

        return server;
    }

    private static async Task<(string Orders, string Stock, string Prepared)> StateOfAsync(PostgreSqlCluster server) =>
        (await server.ScalarAsync(Sales, "orders"), await server.ScalarAsync(Sales, "stock"),
            await server.ScalarAsync(Prepared));

    private async Task<Shell> ProjectAsync(string references, string program)
    {
        await _user.In().RunAsync($"dotnet nuget add source '{await Checkout.PackAsync("nuget")}'");
        return _user.Project("app", references, program);
    }

    private async Task BuildWorkerAsync(string references)
    {
        Shell terminal = await ProjectAsync(
            Reference("Ccr.Runtime") + Reference("Ccr.EntityFrameworkCore")
            + Reference("Microsoft.Extensions.Hosting", "11.0.1") + references,
            WorkerProgram.Text);
        await terminal.RunAsync("dotnet build -v q -o out -p:NuGetAudit=false"); // old versions, on purpose
    }

    /// <summary>Kills the worker between two commits, starts it again, and lets it work. Returns its output.</summary>
    private async Task<string> CommitAndRecoverAsync()
    {
        await using PostgreSqlCluster server = await ShopAsync();
        await using MariaDbInstance audit = await MariaDbInstance.StartNewAsync();
        await audit.ExecuteAsync("CREATE TABLE sales (id int PRIMARY KEY)");
        using CommitTrap trap = new(commitsToPass: 1);
        int port = KeptPort.Take();
        trap.Relay(port, server.Port);
        Shell terminal = _user.In("app",
        [
            $"ConnectionStrings__orders={server.TcpConnectionString("orders", $"Port={port}")}",
            $"ConnectionStrings__stock={server.TcpConnectionString("stock", $"Port={port}")}",
            $"ConnectionStrings__audit={audit.ConnectionString(more: "AllowUserVariables=true;UseAffectedRows=false")}",
            "Logging__LogLevel__Default=Warning",
        ]);

        await trap.KillAsync(terminal, "exec out/app sell");
        await Until.TrueAsync(
            async () => await StateOfAsync(server) is ("0", "", "1") or ("", "0", "1"), "one branch is in doubt");
        trap.Open();
        await terminal.RunAsync("out/app recover");
        Assert.Equal(("0", "0", "0"), await StateOfAsync(server));

        string printed = await terminal.RunAsync("out/app");
        string pooled = string.Join(' ', Enumerable.Range(1, 20).Select(half => 2 * half));
        Assert.Equal(($"0 {pooled} 100 200 300", "0 100 200 300", "0"), await StateOfAsync(server));
        Assert.Equal(pooled, await audit.ScalarAsync("SELECT GROUP_CONCAT(id ORDER BY id SEPARATOR ' ') FROM sales"));
        Assert.Empty(await audit.ScalarAsync("XA RECOVER"));
        string[] lines = printed.Split('\n');
        Assert.All(["exist: True", "duplicate: aborted", "Healthy"], line => Assert.Contains(line, lines));
        Assert.DoesNotContain("does not find the private members", printed);
        return printed;
    }
}
