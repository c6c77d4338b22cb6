using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Ccr.Databases.Testing;
using Ccr.Demo;

namespace Ccr.Http.Tests.Replicas;

/// <summary>Processes die by SIGKILL during calls that the caller's database decides (ADR 0051).</summary>
[Trait("Category", "Long")]
[Needs("git")]
public sealed class CallRecoveryTests(World world, ITestOutputHelper output) : DecidedCallTest(world, output)
{
    private const string OfDepot = "SELECT gid FROM pg_prepared_xacts WHERE database = current_database()";

    private readonly int _port = KeptPort.Take();

    private Uri Address => new($"http://127.0.0.1:{_port}/");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Both_die_after_the_decision_and_their_successors_commit(bool hasOwnStore)
    {
        await UseOwnStoreAsync(hasOwnStore);
        int row = await LoseBothAfterDecisionAsync();

        await Task.WhenAll(StartDepotAsync(_port), StartShopAsync(Address));

        await ExpectAsync(row, 1, 1);
    }

    [Fact]
    public async Task A_caller_dies_before_its_decision_and_another_replica_has_the_service_roll_back()
    {
        await StartDepotAsync(_port);
        Child lost = await StartShopAsync(Address, "after-send:C-PREPARE-RI@2");
        Assert.True(await TrySellAsync(lost, NewRow()));
        await Task.Delay(TimeSpan.FromSeconds(1));
        int row = NewRow();

        Assert.False(await TrySellAsync(lost, row));
        await StartShopAsync(Address);

        await ExpectAsync(row, 0, 0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_replica_of_the_last_release_leaves_the_branch_to_a_new_one(bool isCallerReleased)
    {
        int row = await LoseBothAfterDecisionAsync();
        Child[] both = await Task.WhenAll(
            StartShopAsync(Address, isReleased: isCallerReleased),
            StartDepotAsync(_port, isReleased: !isCallerReleased));
        int other = NewRow();
        await Until.TrueAsync(() => TrySellAsync(both[0], other = NewRow()), "they commit", 90_000);
        await Task.Delay(TimeSpan.FromSeconds(25)); // the slots are taken over, scanned and cleaned up
        Assert.Equal((1, 1), (await PreparedAsync(Depot), await CountAsync(Depot, other)));

        await both[isCallerReleased ? 0 : 1].DisposeAsync();
        Child next = await (isCallerReleased ? StartShopAsync(Address) : StartDepotAsync(_port));
        await TrySellAsync(isCallerReleased ? next : both[0], NewRow());

        await ExpectAsync(row, 1, 1);
    }

    [Fact]
    public async Task Ccrctl_explains_a_branch_whose_caller_is_gone_and_resolves_it()
    {
        int row = await LoseBothAfterDecisionAsync();
        await StartDepotAsync(_port);

        JsonNode orphan = JsonNode.Parse(await CcrctlAsync("orphans", "--json"))!["orphans"]!.AsArray().Single()!;
        string[] verdict = $"{orphan["verdict"]}".Split(' ');
        string decision = await AskAsync(Shop, $"SELECT committed FROM ccr.decisions WHERE action = '{verdict[^1]}'");
        await CcrctlAsync("resolve-orphan", "own", $"{orphan["name"]}", "--commit", "--yes", "--i-know");

        Assert.StartsWith("in doubt: the database of the caller shop-r1 decides", string.Join(' ', verdict));
        Assert.Equal("True", decision);
        await ExpectAsync(row, 1, 1);
    }

    /// <summary>Each application has a replica of the last release, and two new ones that are killed in turn.</summary>
    [Fact]
    public async Task Both_ledgers_have_the_same_sales_after_kills_beside_the_last_release()
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(3));
        Child[] depots = await Task.WhenAll(nginx.Ports.Select((port, i) => StartDepotAsync(port, isReleased: i == 2)));
        Child[] shops =
            await Task.WhenAll(Enumerable.Range(0, 3).Select(i => StartShopAsync(nginx.Address, isReleased: i == 2)));
        ConcurrentBag<int> confirmed = [];
        using CancellationTokenSource enough = new();
        Task sales = Task.WhenAll(Enumerable.Range(0, 9).Select(SellAsync));

        Random random = new(51);
        for (int kill = 0; kill < 12; kill++)
        {
            (int before, int at) = (confirmed.Count, random.Next(2));
            await Until.TrueAsync(() => Task.FromResult(confirmed.Count > before + 100), "sales go on", 120_000);
            await (kill % 2 == 0 ? shops : depots)[at].DisposeAsync();
            (kill % 2 == 0 ? shops : depots)[at] =
                await (kill % 2 == 0 ? StartShopAsync(nginx.Address) : StartDepotAsync(nginx.Ports[at]));
        }

        await enough.CancelAsync();
        await sales;
        await Task.WhenAll(shops[2].DisposeAsync().AsTask(), depots[2].DisposeAsync().AsTask());
        await ExpectAsync(0, 0, 0);
        const string Rows = "SELECT string_agg(id::text, ' ' ORDER BY id) FROM t";
        string[] inShop = (await AskAsync(Shop, Rows)).Split(' ');
        Assert.Equal(inShop, (await AskAsync(Depot, Rows)).Split(' '));
        Assert.Equal(inShop.Distinct(), inShop);
        Assert.Empty(confirmed.Select(row => $"{row}").Except(inShop));
        Assert.True(await DecisionsAsync() > 100);

        async Task SellAsync(int client)
        {
            while (!enough.IsCancellationRequested)
            {
                int row = NewRow();
                if (await TrySellAsync(shops[client % 3], row))
                {
                    confirmed.Add(row);
                }
                else
                {
                    await Task.Delay(100);
                }
            }
        }
    }

    /// <summary>The service dies after its vote, and the caller after its commit. Returns the row.</summary>
    private async Task<int> LoseBothAfterDecisionAsync()
    {
        Child first = await StartDepotAsync(_port), shop = await StartShopAsync(Address);
        await UntilDecidedAsync(() => TrySellAsync(shop, NewRow()));
        await first.DisposeAsync();
        Child depot = await StartDepotAsync(_port, "after-send:C-READY-RI");
        int row = NewRow();
        Task<bool> sale = TrySellAsync(shop, row);

        await depot.ExitedAsync();
        await Until.TrueAsync(async () => await CountAsync(Shop, row) == 1, "the caller has committed");
        await shop.DisposeAsync();

        Assert.False(await sale);
        Assert.Matches("/s2[0-9a-z]+$", await AskAsync(Depot, OfDepot));
        return row;
    }

    private async Task<string> CcrctlAsync(params string[] words)
    {
        string program = ThisBuild.OutputOf("Ccr.Ccrctl", "ccrctl.dll");
        TestCommand command = new(["dotnet", program, .. words, "--store", ConnectionStringOf(Depot, "")]);
        return (await command.RunAsync()).Output;
    }
}
