using System.Transactions;
using Npgsql;

namespace Ccr.Load.Tests;

/// <summary>What docs/dotnet/transactions.md says about isolation.</summary>
[Trait("Category", "Integration")]
public sealed class IsolationTests(LoadServers servers) : LoadTest(servers)
{
    private const string Fixes = "RunAsync.*IsolationLevel.ReadCommitted";

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task Serializable_work_of_eight_clients_all_commits()
    {
        await StartAsync();
        CcrRunOptions options = new() { IsolationLevel = System.Data.IsolationLevel.Serializable };

        await Parallel.ForAsync(1, 401, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (row, cancel) =>
            await Ccr.RunAsync(_ => AddEverywhereAsync(row), options, cancel));

        await AssertTotalsAsync(400);
    }

    [Fact]
    public async Task A_scopes_serialization_failure_names_both_fixes_in_a_statement_and_in_the_commit()
    {
        await StartAsync();
        Func<Task> read = Barrier(2), written = Barrier(2);

        Exception statement = await Assert.ThrowsAsync<PostgresException>(
            () => ScopeAsync(() => FailAsync(), level: IsolationLevel.Serializable));
        Exception commit = await Assert.ThrowsAsync<TransactionAbortedException>(() => AllAsync(2, n => ScopeAsync(
            async () =>
            {
                await ExecuteAsync("orders", "SELECT sum(balance) FROM accounts");
                await read();
                await AddEverywhereAsync(n);
                await written(); // a statement could fail too, once the other transaction has prepared
            },
            level: IsolationLevel.Serializable)));

        Assert.Matches(Fixes, statement.Message);
        Assert.Matches(Fixes, commit.GetBaseException().Message);
    }

    [Theory]
    [InlineData("pp")]
    [InlineData("pm")]
    public async Task Locking_reads_never_see_half_of_a_transfer(string kinds)
    {
        await StartAsync(kinds);
        Task writers = Parallel.ForAsync(0, 150, async (n, cancel) =>
            await Ccr.RunAsync(_ => AddEverywhereAsync(1 + (n % 5)), cancel));

        do
        {
            Assert.Equal(0, await Ccr.RunAsync(async _ => await SumAsync(Banks[0]) - await SumAsync(Banks[1])));
        }
        while (!writers.IsCompleted);
        await writers;

        async Task<int> SumAsync(Bank bank) => (await (await Ccr.OpenAsync(bank.Name)).QueryAsync<int>(
            $"SELECT balance FROM accounts WHERE id <= 5 {(bank.IsMySql ? "LOCK IN SHARE MODE" : "FOR SHARE")}")).Sum();
    }
}
