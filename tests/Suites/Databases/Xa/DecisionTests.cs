using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Xa.Tests;

/// <summary>The transaction that decides about others, where it has changed no row.</summary>
[Collection("PostgreSQL")]
public sealed class DecisionTests(PostgreSqlFixture db)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_notification_of_the_deciding_transaction_is_sent_with_its_decision_or_not_at_all(bool isFenced)
    {
        Guid action = Guid.NewGuid();
        await using NpgsqlConnection listener = await db.OpenAsync(), one = await db.OpenAsync();
        await DecisionTable.OpenAsync(listener, "orders");
        await listener.RunAsync($"LISTEN \"{action}\"");
        List<string> heard = [];
        listener.Notification += (_, e) => heard.Add(e.Payload);
        if (isFenced)
        {
            Assert.False(await DecisionTable.SettleAsync(one, action)); // the manager was faster
        }

        await PostgreSqlDialect.Instance.BeginAsync(one, "x");
        await one.RunAsync($"NOTIFY \"{action}\", 'decided'");
        OnePhaseResult decided = await PostgreSqlDialect.Instance.DecideAsync(one, action);
        Assert.Equal(isFenced ? OnePhaseOutcome.RolledBack : OnePhaseOutcome.Committed, decided.Outcome);

        await one.RunAsync($"NOTIFY \"{action}\", 'last'");
        await TestSupport.Until.TrueAsync(
            async () =>
            {
                await listener.RunAsync("SELECT 1");
                return heard.Contains("last");
            },
            "the last one is heard");
        Assert.Equal(isFenced ? ["last"] : ["decided", "last"], heard);
    }
}
