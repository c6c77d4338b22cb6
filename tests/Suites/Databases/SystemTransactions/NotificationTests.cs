using System.Transactions;
using Ccr.Databases.Testing;
using Npgsql;
using static Ccr.SystemTransactions.Tests.ScopeFixture;

namespace Ccr.SystemTransactions.Tests;

/// <summary>NOTIFY changes no row, and others hear of it all the same.</summary>
[Collection("Scopes")]
public sealed class NotificationTests(ScopeFixture fixture)
{
    [Fact]
    public async Task A_notification_is_sent_only_when_the_writer_beside_it_has_committed()
    {
        await using NpgsqlConnection listener = new(fixture.Orders.ConnectionString(more: "Enlist=false"));
        await listener.OpenAsync();
        await listener.RunAsync("LISTEN changes");
        List<string> heard = [];
        listener.Notification += (_, e) => heard.Add(e.Payload);
        int taken = fixture.NewRow(), row = fixture.NewRow(), third = fixture.NewRow();

        await WorkAsync("SELECT 1", taken, taken); // from now on it pays to ask who has changed anything
        await Assert.ThrowsAsync<TransactionAbortedException>(
            () => WorkAsync("NOTIFY changes, 'undone'", row, taken)); // refused by the deferred constraint, in COMMIT
        await WorkAsync("NOTIFY changes, 'done'", third, third);

        await Until.TrueAsync(
            async () =>
            {
                await listener.RunAsync("SELECT 1");
                return heard.Count > 0;
            },
            "something is heard");
        Assert.Equal("done", Assert.Single(heard));
    }

    private async Task WorkAsync(string atOrders, int row, int value)
    {
        using TransactionScope scope = Scope();
        await (await fixture.Ccr.OpenAsync("orders")).RunAsync(atOrders);
        await (await fixture.Ccr.OpenAsync("stock")).RunAsync($"INSERT INTO t VALUES ({row}, {value})");
        scope.Complete();
    }
}
