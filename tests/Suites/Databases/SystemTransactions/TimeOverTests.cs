using System.Data.Common;
using System.Transactions;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using static Ccr.SystemTransactions.Tests.ScopeFixture;

namespace Ccr.SystemTransactions.Tests;

/// <summary>A scope whose time is over says so, wherever that is noticed.</summary>
[Collection("Scopes")]
public sealed class TimeOverTests(ScopeFixture fixture)
{
    [Fact]
    public async Task A_statement_that_outlasts_the_scope_names_the_time_that_was_over()
    {
        using TransactionScope scope = Scope(TimeSpan.FromSeconds(2));
        string action = (await fixture.Ccr.ActionAsync(Transaction.Current!)).Id.ToString();
        XaConnection orders = await fixture.Ccr.OpenAsync("orders");
        XaSessionEndedException e = await Assert.ThrowsAsync<XaSessionEndedException>(
            () => orders.RunAsync("SELECT pg_sleep(60)"));
        Assert.Matches(@"timed out after \d+\.\d s", e.Message);
        Assert.Equal("57P01", e.SqlState);
        Assert.Contains(fixture.Log, line => line.Contains(action, StringComparison.Ordinal)
            && line.Contains("timed out after", StringComparison.Ordinal));

        Exception late = await Assert.ThrowsAnyAsync<Exception>(() => orders.RunAsync("SELECT 1"));
        Assert.Contains("timed out after", late.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_connection_that_is_opened_too_late_is_refused_with_what_the_drivers_say()
    {
        using TransactionScope scope = Scope(TimeSpan.FromMilliseconds(100));
        Transaction transaction = Transaction.Current!;
        await Until.TrueAsync(
            () => transaction.TransactionInformation.Status == TransactionStatus.Aborted, "the time is over");
        TransactionAbortedException e = await Assert.ThrowsAsync<TransactionAbortedException>(
            async () => await fixture.Ccr.OpenAsync("orders"));
        Assert.IsType<TimeoutException>(e.InnerException);
    }

    [Fact]
    public async Task A_statement_that_outlasts_a_rollback_from_elsewhere_names_that()
    {
        using TransactionScope scope = Scope();
        Transaction transaction = Transaction.Current!;
        XaConnection orders = await fixture.Ccr.OpenAsync("orders");
        Task working = orders.RunAsync("SELECT pg_sleep(61)");
        await Until.TrueAsync(async () => await fixture.Orders.ScalarAsync(
            "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(61)'") == "1", "it works");
        transaction.Rollback();
        DbException e = await Assert.ThrowsAsync<XaSessionEndedException>(() => working);
        Assert.Contains("rolled back while", e.Message, StringComparison.Ordinal);
    }
}
