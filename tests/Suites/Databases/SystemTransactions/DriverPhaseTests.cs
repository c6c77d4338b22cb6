using System.Transactions;
using Ccr.Databases.Testing;
using Npgsql;
using static Ccr.SystemTransactions.Tests.ScopeFixture;

namespace Ccr.SystemTransactions.Tests;

/// <summary>The drivers of an assisted scope have their phases side by side (ADR 0015).</summary>
[Collection("Scopes")]
public sealed class DriverPhaseTests(ScopeFixture fixture)
{
    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public async Task The_second_driver_prepares_while_the_first_waits(bool sideBySide, bool firstRefuses)
    {
        int row = fixture.NewRow();
        await fixture.NothingPreparedAsync();
        await using CcrTransactions ccr =
            fixture.New(new CcrTransactionsOptions { DriversSideBySide = sideBySide, PrepareTimeout = TimeSpan.Zero });
        await using NpgsqlConnection rival = new(fixture.Orders.ConnectionString());
        await rival.OpenAsync();
        await rival.RunAsync($"BEGIN; INSERT INTO t VALUES ({fixture.NewRow()}, {row})"); // PREPARE will wait for it
        using CommittableTransaction transaction = await WorkAsync(ccr, row);

        Task committing = Task.Factory.StartNew(
            transaction.Commit, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await Until.TrueAsync(
            async () => await fixture.Orders.ScalarAsync("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1"
                && await CountAsync(fixture.Stock) == (sideBySide ? 1 : 0),
            "orders waits in its PREPARE");
        await rival.RunAsync(firstRefuses ? "COMMIT" : "ROLLBACK");

        Assert.Equal(firstRefuses, await Record.ExceptionAsync(() => committing) is TransactionAbortedException);
        await HasEndedAsync(row, isCommitted: !firstRefuses);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_rollback_from_elsewhere_at_any_moment_leaves_both_rows_or_none_and_no_lock()
    {
        for (int moment = 0; moment < 60; moment++)
        {
            int row = fixture.NewRow(), spins = moment * moment * 10;
            using CommittableTransaction transaction = await WorkAsync(fixture.Ccr, row);
            using Barrier start = new(2);
            Task rival = Task.Run(() =>
            {
                start.SignalAndWait();
                Thread.SpinWait(spins);
                Assert.True(Record.Exception(() => transaction.Rollback()) is null or TransactionException);
            });
            start.SignalAndWait();
            Exception? thrown = Record.Exception(transaction.Commit);
            await rival;

            Assert.True(thrown is null or TransactionAbortedException, thrown?.ToString());
            await HasEndedAsync(row, isCommitted: thrown is null);
        }
    }

    [Fact]
    public void A_rollback_between_two_calls_of_the_runtime_reaches_each_driver_once()
    {
        RuntimeEnlistments runtime = RuntimeEnlistments.TryMake()!;
        using CommittableTransaction transaction = new();
        Driver first = new(), refusing = new() { Refuses = true }, last = new();
        Array.ForEach([first, refusing, last], one => transaction.EnlistVolatile(one, EnlistmentOptions.None));
        int ends = 0;
        DriverPhase.Take(
            [.. runtime.Enlistments(transaction).Select(runtime.SeatOf).Where(seat => seat.Driver != refusing)],
            () => ends++);

        Assert.Throws<TransactionAbortedException>(transaction.Commit);

        Assert.Equal(("rollback ", "rollback ", 1), (first.Calls, last.Calls, ends));
    }

    private async Task<CommittableTransaction> WorkAsync(CcrTransactions ccr, int row)
    {
        CommittableTransaction transaction =
            new(new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted });
        using TransactionScope scope = new(transaction, TransactionScopeAsyncFlowOption.Enabled);
        ccr.Assist("orders", "stock");
        await InsertAsync(fixture.Orders, row);
        await InsertAsync(fixture.Stock, row);
        scope.Complete();
        return transaction;
    }

    private async Task HasEndedAsync(int row, bool isCommitted)
    {
        foreach (PostgreSqlCluster cluster in new[] { fixture.Orders, fixture.Stock })
        {
            Assert.Equal(isCommitted, await HasAsync(cluster, row));
            await cluster.ExecuteAsync(
                $"SET lock_timeout = '20s'; INSERT INTO t VALUES ({row}, -{row}) ON CONFLICT (id) DO NOTHING");
        }
    }

    private sealed class Driver : IEnlistmentNotification
    {
        public bool Refuses { get; init; }

        public string Calls { get; private set; } = "";

        public void Prepare(PreparingEnlistment preparingEnlistment) =>
            Note("prepare ", Refuses ? preparingEnlistment.ForceRollback : preparingEnlistment.Prepared);

        public void Commit(Enlistment enlistment) => Note("commit ", enlistment.Done);

        public void Rollback(Enlistment enlistment) => Note("rollback ", enlistment.Done);

        public void InDoubt(Enlistment enlistment) => Note("in doubt ", enlistment.Done);

        private void Note(string call, Action answer)
        {
            Calls += call;
            answer();
        }
    }
}
