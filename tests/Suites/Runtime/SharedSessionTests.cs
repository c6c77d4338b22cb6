using System.Data.Common;
using System.Transactions;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Commands and driver connections on the session of a managed connection.</summary>
public sealed class SharedSessionTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    public async Task A_commands_connection_is_the_managed_one_and_the_command_is_Npgsqls()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        using (TransactionScope scope = Scope())
        {
            XaConnection managed = await ccr.OpenAsync("orders");
            await using DbCommand command = Assert.IsAssignableFrom<NpgsqlCommand>(managed.CreateCommand());
            Assert.Same(managed, command.Connection);
            await command.Connection!.OpenAsync();
            await using (DbTransaction part = await command.Connection.BeginTransactionAsync())
            {
                (command.Transaction, command.CommandText) = (part, "SELECT pg_sleep(600)");
                Task sleeping = command.ExecuteNonQueryAsync();
                await Until.TrueAsync(
                    async () => await orders.AskAsync("SELECT count(*) FROM pg_stat_activity "
                        + "WHERE wait_event = 'PgSleep' AND datname = current_database()") == "1",
                    "the statement runs");
                command.Cancel();
                await Assert.ThrowsAnyAsync<OperationCanceledException>(() => sleeping);
            }

            await InsertAsync(command.Connection, 1);
            scope.Complete();
        }

        await AssertEndedAsync(1, isThere: true, orders);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_rollback_that_would_undo_work_through_OpenNpgsql_aborts_the_scope(bool isOpenedFirst)
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        Exception told = await Assert.ThrowsAsync<TransactionAbortedException>(async () =>
        {
            using TransactionScope scope = Scope();
            XaConnection managed = await ccr.OpenAsync("orders");
            NpgsqlConnection? early = isOpenedFirst ? ccr.OpenNpgsql("orders") : null;
            await using (await managed.BeginTransactionAsync())
            {
                await using NpgsqlConnection lent = early ?? ccr.OpenNpgsql("orders");
                await InsertAsync(lent, 1);
            }

            scope.Complete();
        });

        Assert.Contains("OpenNpgsql", $"{told}");
        await AssertEndedAsync(1, isThere: false, orders);
    }

    [Fact]
    public async Task A_COPY_that_is_over_does_not_hinder_a_later_rollback()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        using (TransactionScope scope = Scope())
        {
            await using (NpgsqlConnection lent = ccr.OpenNpgsql("orders"))
            {
                await using TextWriter copy = await lent.BeginTextImportAsync("COPY t FROM STDIN");
                await copy.WriteAsync("1\n");
            }

            XaConnection managed = await ccr.OpenAsync("orders");
            await using (await managed.BeginTransactionAsync())
            {
                await InsertAsync(managed, 2);
            }

            scope.Complete();
        }

        await AssertEndedAsync(1, isThere: true, orders);
        await AssertEndedAsync(2, isThere: false, orders);
    }
}
