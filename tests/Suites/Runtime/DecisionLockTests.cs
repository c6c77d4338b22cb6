using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests;

/// <summary>A process that stops while it asks for a decision must not keep others from asking.</summary>
[Trait("Category", "Integration")]
public sealed class DecisionLockTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    /// <summary>The driver closes the connection after 30 s. A frozen process does not.</summary>
    private static readonly TimeSpan BeforeDriverTimeout = TimeSpan.FromSeconds(20);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_server_ends_an_abort_marker_whose_commit_never_arrives(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);
        XaDatabase decider = ccr.Database("orders");
        Assert.Null(await ProvideAsync(decider));
        await using DbConnection stopped = await decider.Source.OpenConnectionAsync();
        Guid key = Guid.NewGuid();

        Task held = orders.Gate.SwallowAsync(isMariaDb ? $"{MySqlDialect.Commit};" : "COMMIT\0");
        Task<bool> asking = decider.Decider.Store.SettleAsync(stopped, key, default);
        await held;

        await orders.AskAsync(isMariaDb
            ? $"INSERT INTO ccr_decisions (action, committed, at) VALUES ('{key}', false, UTC_TIMESTAMP(6))"
            : $"INSERT INTO ccr.decisions (action, committed, forced) VALUES ('{key}', false, '')")
            .WaitAsync(BeforeDriverTimeout);
        await Assert.ThrowsAnyAsync<Exception>(() => asking);
        orders.Gate.Open();
    }

    private static async Task<string?> ProvideAsync(XaDatabase database)
    {
        await using DbConnection connection = await database.Source.OpenConnectionAsync();
        return await database.Decider.Store.ProvideAsync(connection, isAskedFor: true);
    }
}
