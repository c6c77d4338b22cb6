namespace Ccr.Sidecar.Tests;

/// <summary>The recipes of samples/languages, and the own transactions of their ORMs.</summary>
[Trait("Category", "Integration")]
public sealed class RecipeTests(Servers servers) : ClientTest(servers)
{
    [Fact]
    [Needs("node npm")]
    public async Task The_recipe_for_Knex_commits_all_or_nothing()
    {
        await Folder.InstallNpmPackagesAsync();
        await AssertAllOrNothingAsync("node", "with-knex.mjs");
    }

    [Fact]
    [Needs("node npm")]
    public async Task Knex_commits_and_rolls_back_its_own_transactions()
    {
        await Folder.InstallNpmPackagesAsync();
        await AssertKeepsOneRowAsync("node", "knex-transactions.mjs");
    }
}
