namespace Ccr.Load.Tests;

/// <summary>Hundreds of requests arrive at once in a process of their own, and block its thread pool.</summary>
[Trait("Servers", "MariaDB")]
[Trait("Category", "Integration")]
public sealed class BurstTests(LoadServers servers) : LoadTest(servers)
{
    private const int Requests = 200;

    [Theory]
    [InlineData("pp", "scope sync run", Requests)]
    [InlineData("pp", "sync-assisted assisted", 10)]
    [InlineData("mm", "sync scope", 10)]
    public async Task All_commit_with_default_settings(string kinds, string styles, int rows)
    {
        await CreateAsync(kinds);
        await using LoadApplication app = await StartProcessAsync();
        string limits = await app.GetAsync("/threads");

        foreach (string style in styles.Split(' '))
        {
            Assert.Empty(await app.GetAsync($"/burst/{style}?count={Requests}&rows={rows}"));
        }

        await AssertTotalsAsync(Requests * styles.Split(' ').Length);
        await Until.TrueAsync(async () => await app.GetAsync("/threads") == limits, "the limits are restored");
    }

    [Theory]
    [InlineData("min=3&max=8", "DOTNET_PROCESSOR_COUNT=2")]
    [InlineData("", "DOTNET_ThreadPool_ForceMinWorkerThreads=3 DOTNET_ThreadPool_ForceMaxWorkerThreads=8")]
    public async Task All_commit_with_the_applications_own_limits_which_are_kept(string set, string variables)
    {
        await CreateAsync(more: "Maximum Pool Size=25");
        await using LoadApplication app = await StartProcessAsync(variables.Split(' '));
        await app.GetAsync($"/threads?{set}");

        foreach (string style in new[] { "scope", "rollback", "single" })
        {
            Assert.Empty(await app.GetAsync($"/burst/{style}?count=50&rows=50"));
        }

        await AssertTotalsAsync(100, 50);
        await Until.TrueAsync(async () => await app.GetAsync("/threads") == "3 8", "the limits are restored");
    }

    [Fact]
    public async Task A_minimum_that_is_set_while_a_call_blocks_is_kept()
    {
        await CreateAsync();
        await using LoadApplication app = await StartProcessAsync("DOTNET_PROCESSOR_COUNT=2");
        Task<string> holder = app.GetAsync("/lock/orders/stock");
        await app.GetAsync("/locked");
        Task<string> blocked = app.GetAsync("/burst/sync?count=5&rows=1");
        await Until.TrueAsync(async () => await app.GetAsync("/threads") == "7 32767", "five threads are replaced");

        await app.GetAsync("/threads?min=77");
        await app.GetAsync("/continue");

        Assert.Empty(await holder + await blocked);
        await Until.TrueAsync(async () => await app.GetAsync("/threads") == "77 32767", "the new minimum counts");
    }
}
