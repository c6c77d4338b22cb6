using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests;

/// <summary>The recipes of samples/languages, and the own transactions of their ORMs.</summary>
[Trait("Category", "Integration")]
public sealed class RecipeTests(Servers servers) : ClientTest(servers)
{
    [Theory]
    [InlineData("with_psycopg.py", Psycopg)]
    [InlineData("with_asyncpg.py", Asyncpg)]
    [InlineData("with_sqlalchemy.py", Psycopg2, SqlAlchemy)]
    [InlineData("with_django.py", Psycopg2, Django)]
    public Task A_recipe_for_Python_commits_all_or_nothing(string recipe, params string[] modules)
    {
        Prerequisites.Require(modules);
        return AssertAllOrNothingAsync(Python, recipe);
    }

    [Fact]
    [Needs("node npm")]
    public async Task The_recipe_for_Knex_commits_all_or_nothing()
    {
        await Folder.InstallNpmPackagesAsync();
        await AssertAllOrNothingAsync("node", "with-knex.mjs");
    }

    [Fact]
    [Needs($"{Psycopg2} {SqlAlchemy}")]
    public Task SQLAlchemy_commits_and_rolls_back_its_own_transactions() =>
        AssertKeepsOneRowAsync(Python, "sqlalchemy_transactions.py");

    [Fact]
    [Needs($"{Psycopg2} {Django}")]
    public Task Django_commits_and_rolls_back_its_own_transactions() =>
        AssertKeepsOneRowAsync(Python, "django_transactions.py");

    [Fact]
    [Needs($"{Psycopg2} {Django}")]
    public async Task Django_joins_although_its_ordinary_connection_is_open_and_gets_that_back()
    {
        await RunAsync([Python, "django_open_connection.py", Id, $"{Servers.First.Port}"]);

        Assert.Equal([$"{Id}-kept"], await IdsAsync("orders", Id));
    }

    [Fact]
    [Needs("node npm")]
    public async Task Knex_commits_and_rolls_back_its_own_transactions()
    {
        await Folder.InstallNpmPackagesAsync();
        await AssertKeepsOneRowAsync("node", "knex-transactions.mjs");
    }
}
