namespace Ccr.EfCore.Tests;

/// <summary>Builds a migration bundle with dotnet ef, and runs it with and without UseCcr.</summary>
[Collection("PostgreSQL")]
[Trait("Category", "Long")]
public sealed class BundleTests(Server server) : IDisposable
{
    private const string Application = """
        using Ccr;
        using Microsoft.EntityFrameworkCore;
        using Microsoft.EntityFrameworkCore.Infrastructure;
        using Microsoft.EntityFrameworkCore.Migrations;

        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        if (builder.Configuration["Plain"] == "True")
        {
            builder.Services.AddNpgsql<Orders>(builder.Configuration.GetConnectionString("orders"));
        }
        else
        {
            builder.Services.AddCcr(ccr => ccr.AddPostgreSql("orders")).AddDbContext<Orders>((services, options) =>
                options.UseNpgsql().UseCcr(services.GetRequiredService<CcrRuntime>().Database("orders")));
        }

        builder.Build().Run();

        public class Orders(DbContextOptions<Orders> options) : DbContext(options);

        [DbContext(typeof(Orders)), Migration("20260101000000_Returns")]
        public class AddReturns : Migration
        {
            protected override void Up(MigrationBuilder builder) =>
                builder.Sql("CREATE TABLE returns AS SELECT 5 AS id");
        }
        """;

    private static readonly string Project = $"""
        <Project Sdk="Microsoft.NET.Sdk.Web">
          <PropertyGroup>
            <TargetFramework>net11.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
          </PropertyGroup>
          <ItemGroup>
            <Reference Include="{AppContext.BaseDirectory}Ccr*.dll" Exclude="{AppContext.BaseDirectory}*Test*.dll" />
            <PackageReference Include="Microsoft.EntityFrameworkCore.Design" />
            <PackageReference Include="Npgsql.EntityFrameworkCore.PostgreSQL" />
          </ItemGroup>
        </Project>
        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-bundle-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_bundle_migrates_the_database_of_its_option_or_else_the_applications()
    {
        const string Versions = "Directory.Packages.props";
        File.Copy(Programs.PathOf("Root") + Versions, PathOf(Versions));
        await File.WriteAllTextAsync(PathOf("Shop.csproj"), Project);
        await File.WriteAllTextAsync(PathOf("Program.cs"), Application);
        await RunAsync(server.At("postgres"), true, "dotnet", "restore");
        await RunAsync(
            server.At("postgres"), true, "dotnet", "exec", "--roll-forward", "Major", Programs.EfTool, "migrations",
            "bundle");

        foreach (bool usesCcr in (bool[])[false, true])
        {
            await using Shop shop = new(server, usesCcr);
            await shop.CreateAsync("orders");

            await RunAsync(shop.At("orders"), usesCcr, PathOf("efbundle"), "--connection", shop.At("staging"));
            Assert.Equal("orders(sales=) staging(returns=5)", await shop.OutcomeAsync());

            await RunAsync(shop.At("orders"), usesCcr, PathOf("efbundle"));
            Assert.Equal("orders(returns=5 sales=) staging(returns=5)", await shop.OutcomeAsync());
        }
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);

    private Task<string> RunAsync(string orders, bool usesCcr, string program, params string[] arguments) =>
        Programs.RunAsync(new TestCommand([program, .. arguments])
        {
            Directory = _folder.FullName,
            Environment =
            {
                ["ConnectionStrings__orders"] = orders,
                ["Plain"] = $"{!usesCcr}",
                ["NuGetAudit"] = "false",

                // A build server would outlive the test, and keep its output open.
                ["MSBUILDDISABLENODEREUSE"] = "1",
                ["UseSharedCompilation"] = "false",
            },
        });
}
