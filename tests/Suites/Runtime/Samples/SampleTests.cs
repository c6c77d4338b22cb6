using Ccr.Client;

namespace Ccr.Runtime.Tests;

/// <summary>
/// The samples that one copies: each prints what its README shows, and is then killed between two commits. They work as
/// a user with just the rights that samples/README.md gives.
/// </summary>
[Trait("Category", "Long")]
public sealed class SampleTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [InlineData("WebShop.PostgreSql", false)]
    [InlineData("WebShop.MariaDb", true)]
    public async Task The_web_shop(string project, bool isMariaDb)
    {
        Db orders = await EmptyAsync("orders"), stock = await EmptyAsync("stock", isMariaDb);
        await using Sample shop = SampleOf(project, [orders, stock]);
        await shop.ServeAsync();
        foreach ((string[] words, string prints) in Sample.SessionOf("WebShop"))
        {
            Assert.Equal(prints, await shop.CurlAsync(words));
        }

        await KillBeforeCommitAtAsync(stock, shop, () => shop.PostAsync("orders/bicycle/2"));
        await shop.ServeAsync();
        Assert.Contains("\"inStock\":5", await shop.GetAsync("stock"));

        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => shop.PostAsync("orders/bicycle/1")));
        Assert.Contains("\"inStock\":0", await shop.GetAsync("stock"));
        Assert.Equal("10", await orders.AskAsync("""SELECT sum("Quantity") FROM "Orders" """));
        await NothingPreparedAsync(orders, stock);
    }

    [Fact]
    public async Task An_order_that_crosses_two_services()
    {
        const string AnyPort = "Ccr:Listen=127.0.0.1:0";
        Db taken = await EmptyAsync("orders"), paid = await EmptyAsync("accounts");
        await using Sample billing = SampleOf("Billing", [paid], AnyPort);
        await billing.ServeAsync();
        NodeLayout its = new(Path.Combine(Folder, "Billing", "billing-1"));
        await using Sample orders = SampleOf(
            "Orders", [taken], AnyPort, $"Ccr:Services:billing={billing.Address}",
            $"Ccr:Peers:billing-1={NodeLayout.ReadAddress(its.ManagerAddressFile)}");
        await orders.ServeAsync();
        await orders.LogsAsync("from billing-1");
        foreach ((string[] words, string prints) in Sample.SessionOf("TwoServices"))
        {
            Assert.Equal(prints, await (words[^1].Contains(":5101/") ? orders : billing).CurlAsync(words));
        }

        await KillBeforeCommitAtAsync(taken, orders, () => orders.PostAsync("orders/alice/20"));
        await orders.ServeAsync();
        await NothingPreparedAsync(taken, paid);
        Assert.Equal("50", await taken.AskAsync("SELECT sum(amount) FROM orders"));
        Assert.Equal("50", await paid.AskAsync("SELECT balance FROM accounts"));
    }

    [Fact]
    public async Task The_port_from_MSDTC()
    {
        Db checking = await EmptyAsync("checking"), savings = await EmptyAsync("savings");
        await using Sample bank = SampleOf("FromMsdtc", [checking, savings]);
        foreach ((string[] words, string prints) in Sample.SessionOf("FromMsdtc"))
        {
            Assert.Equal(prints, await bank.RunAsync(words[^2..]));
        }

        await KillBeforeCommitAtAsync(checking, bank, () => bank.RunAsync("after", "10"));
        Assert.Equal("checking 69, savings 131", await bank.RunAsync("after", "1"));
        await NothingPreparedAsync(checking, savings);

        await KillBeforeCommitAtAsync(checking, bank, () => bank.RunAsync("before", "10"));
        const string Balance = "SELECT balance FROM accounts";
        Assert.Equal(("69", "141"), (await checking.AskAsync(Balance), await savings.AskAsync(Balance)));
        string orphan = await checking.AskAsync($"SELECT gid FROM pg_prepared_xacts WHERE database = '{checking.Own}'");
        await checking.AskAsync($"COMMIT PREPARED '{orphan}'");
    }

    private static async Task KillBeforeCommitAtAsync(Db last, Sample sample, Func<Task> work)
    {
        Task committing = last.Gate.SwallowAsync(last.SecondPhase);
        Task working = work();
        await committing;
        await sample.KillAsync();
        await working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.True(await last.HasPreparedAsync());
        last.Gate.Open();
    }

    private static Task NothingPreparedAsync(Db one, Db other) => Until.TrueAsync(
        async () => !await one.HasPreparedAsync() && !await other.HasPreparedAsync(), "nothing is prepared");

    private async Task<Db> EmptyAsync(string name, bool isMariaDb = false)
    {
        Db made = await DatabaseAsync(name, isMariaDb);
        string user = $"shop_{made.Own}";
        await made.AskAsync("DROP TABLE t; " + (isMariaDb
            ? $"CREATE USER {user} IDENTIFIED BY 'shop'; GRANT ALL ON {made.Own}.* TO {user}; "
                + $"GRANT {MariaDb.RequiredPrivileges} ON *.* TO {user}"
            : $"CREATE USER {user} IN ROLE pg_read_all_stats; ALTER DATABASE {made.Own} OWNER TO {user}"));
        return made with { User = user };
    }

    private Sample SampleOf(string project, Db[] databases, params string[] more) => new(project,
    [
        // The web shop keeps its log in a database that EnsureCreated has to find empty.
        "Ccr:LogFolder=" + (project.StartsWith("Web", StringComparison.Ordinal) ? "" : Path.Combine(Folder, project)),
        .. more,
        .. databases.Select(one => $"ConnectionStrings:{one.Name}={one.Text};Password=shop"
            + (one.IsMariaDb ? ";AllowUserVariables=true;AllowPublicKeyRetrieval=true" : "")),
    ]);
}
