namespace Ccr.Sidecar.Tests;

/// <summary>The recipes that have to be compiled, and the own transactions of their drivers.</summary>
[Trait("Category", "Long")]
public sealed class SlowRecipeTests(Servers servers) : ClientTest(servers)
{
    private const string Jdbc = "/usr/share/java/postgresql.jar";
    private const string Go = "/usr/bin/go", LibPq = "/usr/share/gocode/src/github.com/lib/pq/conn.go";

    private static string[] Java => [.. InTransaction, "java", "-cp", Jdbc];

    [Fact]
    [Needs($"javac {Jdbc}")]
    public Task JDBC_works_without_autocommit_with_batches_and_a_fetch_size() =>
        AssertKeepsOneRowAsync([.. Java, "JdbcTransactions.java"]);

    [Fact]
    [Needs($"{Go} {LibPq}")]
    public async Task The_recipe_for_Go_commits_all_or_nothing() =>
        await AssertAllOrNothingAsync([.. InTransaction, await BuildAsync("with_go.go")]);

    [Fact]
    [Needs($"{Go} {LibPq}")]
    public async Task Go_commits_and_rolls_back_its_own_transactions() =>
        await AssertKeepsOneRowAsync([.. InTransaction, await BuildAsync("go_transactions.go")]);

    private async Task<string> BuildAsync(string source)
    {
        TestCommand build = Folder.Command(Go, "build", "-o", "program", source);
        build.Environment["GO111MODULE"] = "off";
        build.Environment["GOPATH"] = "/usr/share/gocode";
        build.Environment["GOCACHE"] = Path.Combine(ThisBuild.Artifacts, "go-cache");
        build.Environment["CGO_ENABLED"] = "0";
        await build.RunAsync();
        return Folder.PathOf("program");
    }
}
