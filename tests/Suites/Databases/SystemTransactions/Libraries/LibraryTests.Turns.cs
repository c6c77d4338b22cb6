using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions.Tests;

/// <content>While one connection of a branch has a transaction, the others wait.</content>
public sealed partial class LibraryTests
{
    [Theory]
    [MemberData(nameof(DatabasesAndRegistrations))]
    public async Task A_statement_waits_for_another_connections_transaction_and_survives_its_rollback(
        string name, Registration registration)
    {
        XaDatabase database = WithTime(name, new StandingTime());
        await using AtomicAction action = await fixture.Client.BeginAsync();
        using IDisposable entered = CcrAmbient.Enter(action);
        await using DbConnection trying = await OpenAsync(database, registration);
        await using DbConnection selling = await OpenAsync(database, registration);
        await using DbTransaction attempt = await trying.BeginTransactionAsync();

        Task sale = selling.RunAsync(InsertFirst);
        await trying.RunAsync($"INSERT INTO t VALUES ({_rows[1]}, 1)");
        Assert.False(sale.IsCompleted);
        await attempt.RollbackAsync();
        await sale;
        await action.CommitAsync();

        Assert.Equal(name == "orders" ? "1 0" : "0 1", await fixture.HaveAsync(_rows[0]));
        Assert.Equal("0 0", await fixture.HaveAsync(_rows[1]));
    }

    [Fact]
    public async Task A_statement_is_rejected_when_another_connections_transaction_stays_idle()
    {
        XaDatabase database = WithTime("orders", new HurryingTime());
        await using AtomicAction action = await fixture.Client.BeginAsync();
        using IDisposable entered = CcrAmbient.Enter(action);
        await using DbConnection first = await OpenAsync(database, Registration.UseCcr);
        await using DbConnection second = await OpenAsync(database, Registration.UseCcr);
        await using (await first.BeginTransactionAsync())
        {
            Assert.Contains("has a transaction", await RejectedAsync(() => second.RunAsync(InsertFirst)));
            Assert.Contains("has a transaction", Assert.Throws<InvalidOperationException>(
                () => second.BeginTransaction()).Message);
        }

        await second.RunAsync(InsertFirst);
        await action.CommitAsync();
        Assert.Equal("1 0", await fixture.HaveAsync(_rows[0]));
    }

    private static async Task<DbConnection> OpenAsync(XaDatabase database, Registration registration)
    {
        DbConnection connection = registration == Registration.UseCcr
            ? database.CreateDataSource().CreateConnection()
            : database.CreateConnection();
        await connection.OpenAsync();
        return connection;
    }

    private XaDatabase WithTime(string name, TimeProvider time) =>
        new(name, fixture.Database(name).Source, fixture.Database(name).Dialect, time);

    /// <summary>A second passes between two readings.</summary>
    private sealed class HurryingTime : TimeProvider
    {
        private long _now;

        public override long GetTimestamp() => Interlocked.Add(ref _now, TimestampFrequency);
    }
}
