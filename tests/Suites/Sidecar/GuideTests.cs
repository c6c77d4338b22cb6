using Ccr.Databases.Testing;
using Ccr.Demo;

namespace Ccr.Sidecar.Tests;

/// <summary>The guide's commands work, and its code is that of the recipes.</summary>
[Trait("Category", "Integration")]
public sealed class GuideTests
{
    private const string Guide = "docs/LANGUAGES.md";

    [Fact]
    public void The_code_is_taken_from_the_recipes()
    {
        var pieces = ManualPage.PiecesOf(Guide).Where(piece => piece.Language is "js" or "python").ToArray();

        Assert.NotEmpty(pieces);
        Assert.All(pieces, piece => Assert.Contains(
            string.Join('\n', piece.Lines), ManualPage.Read(piece.SetUp["from ".Length..]), StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_first_commands_commit_a_sale_in_both_databases()
    {
        await using PostgreSqlCluster orders = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlCluster stock = await PostgreSqlCluster.StartNewAsync();
        foreach (PostgreSqlCluster server in (PostgreSqlCluster[])[orders, stock])
        {
            await server.ExecuteAsync("CREATE ROLE shop LOGIN SUPERUSER; CREATE TABLE sales (id uuid)");
        }

        // The packaging tests cover the first line, which installs the tool.
        string commands = string.Join('\n', ManualPage.PiecesOf(Guide).First(one => one.Language == "sh").Lines.Skip(1))
            .Replace("=5441", $"={orders.Port}").Replace("=5442", $"={stock.Port}")
            .Replace("ccr-sidecar", SidecarProcess.Program);
        DirectoryInfo folder = Directory.CreateTempSubdirectory("ccr-guide-");
        try
        {
            await new TestCommand("bash", "-ec", $"look() {{ kill $!; wait $!; }}\n{commands}")
            {
                Directory = folder.FullName,
                Limit = 2 * Wait.Limit,
                Environment = new()
                {
                    ["Sidecar__PostgreSql"] = $"{KeptPort.Take()}",
                    ["PATH"] = $"{PostgreSqlPrograms.Directory}:{Environment.GetEnvironmentVariable("PATH")}",
                },
            }.RunAsync();
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        Assert.Equal("1", await orders.ScalarAsync("SELECT count(*) FROM sales"));
        Assert.Equal("1", await stock.ScalarAsync("SELECT count(*) FROM sales"));
    }
}
