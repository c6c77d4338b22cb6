using Ccr.Client;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Connections from OpenNpgsql that are open together do not commit with each other's settings.</summary>
[Trait("Category", "Integration")]
public sealed class LentSettingsTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private static readonly string[] Changes =
    [
        "SET ROLE pg_monitor", "SET LOCAL search_path = public", "SELECT set_config('app.tenant', 'north', true)",
        "SET SESSION AUTHORIZATION pg_monitor", "SET TIME ZONE 'Asia/Tokyo'",
    ];

    [Fact]
    public async Task A_second_one_is_rejected_while_the_first_has_changed_a_setting()
    {
        Db orders = await OrdersAsync();
        await using CcrRuntime ccr = await StartAsync([orders]);

        foreach (string change in Changes)
        {
            await ccr.RunAsync(async _ =>
            {
                await using (NpgsqlConnection first = ccr.OpenNpgsql("orders"))
                {
                    await ExecuteAsync(first, change);
                    Assert.Throws<InvalidOperationException>(() => ccr.OpenNpgsql("orders"));
                }

                await using NpgsqlConnection next = ccr.OpenNpgsql("orders");
                await InsertAsync(next, 1);
            });
        }

        Assert.Equal($"{Changes.Length}", await orders.AskAsync("SELECT count(*) FROM t"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_change_while_two_are_open_rolls_the_transaction_back(bool goesOn)
    {
        Db orders = await OrdersAsync();
        await using CcrRuntime ccr = await StartAsync([orders]);

        foreach (string change in Changes)
        {
            CcrRolledBackException error = await Assert.ThrowsAsync<CcrRolledBackException>(
                () => ccr.RunAsync(async cancel =>
                {
                    await using NpgsqlConnection first = ccr.OpenNpgsql("orders"), second = ccr.OpenNpgsql("orders");
                    await ExecuteAsync(second, change);
                    await InsertAsync(first, 1);
                    if (goesOn)
                    {
                        await Assert.ThrowsAsync<Resources.Xa.XaSessionEndedException>(
                            () => InsertAsync(ccr.Open("orders"), 1));
                    }
                }));

            Assert.Contains("while another one was open", error.Message);
        }

        await AssertEndedAsync(1, isThere: false, orders);
    }

    [Fact]
    public async Task Two_share_what_is_set_for_all_and_a_later_one_may_set_its_own()
    {
        Db orders = await OrdersAsync();
        await using CcrRuntime ccr = await StartAsync([orders]);

        foreach (string change in Changes)
        {
            await ccr.RunAsync(async cancel =>
            {
                await using (NpgsqlConnection first = ccr.OpenNpgsql("orders"))
                {
                    await ExecuteAsync(await ccr.OpenAsync("orders", cancel), change);
                    await using NpgsqlConnection second = ccr.OpenNpgsql("orders");
                    await InsertAsync(first, 1);
                    await InsertAsync(second, 1);
                }

                await using NpgsqlConnection later = ccr.OpenNpgsql("orders");
                await ExecuteAsync(later, "SET app.tenant = south; INSERT INTO t VALUES (1)");
            });
        }

        Assert.Equal($"{3 * Changes.Length}", await orders.AskAsync("SELECT count(*) FROM t"));
    }

    private async Task<Db> OrdersAsync()
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("CREATE VIEW tenant AS SELECT current_setting('app.tenant', true)");
        return orders;
    }
}
