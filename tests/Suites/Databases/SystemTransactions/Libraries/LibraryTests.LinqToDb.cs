using LinqToDB;
using LinqToDB.Async;
using LinqToDB.Data;
using LinqToDB.DataProvider.MySql;
using LinqToDB.DataProvider.PostgreSQL;
using LinqToDB.Mapping;

namespace Ccr.SystemTransactions.Tests;

/// <content>LINQ to DB.</content>
public sealed partial class LibraryTests
{
    [Theory]
    [Trait("Category", "Integration")]
    [MemberData(nameof(WaysAndEnds))]
    public Task LINQ_to_DB_inserts_copies_and_queries(Way way, bool commits) =>
        InBothAsync(way, commits, async (database, connection) =>
        {
            await using DataConnection data = new(new DataOptions().UseConnection(
                database == "orders"
                    ? PostgreSQLTools.GetDataProvider(PostgreSQLVersion.v15)
                    : MySqlTools.GetDataProvider(MySqlVersion.MariaDB10, MySqlProvider.MySqlConnector),
                connection));
            await data.InsertAsync(new Row { Id = _rows[0] });
            await data.BulkCopyAsync(
                new BulkCopyOptions(BulkCopyType: BulkCopyType.ProviderSpecific),
                _rows[1..].Select(id => new Row { Id = id }));
            List<int> ids = [.. _rows];
            IQueryable<Row> ours = data.GetTable<Row>().Where(row => ids.Contains(row.Id));
            await using (await data.BeginTransactionAsync())
            {
                Assert.Equal(3, await ours.DeleteAsync());
            }

            using (DataConnectionTransaction kept = data.BeginTransaction())
            {
                ours.Set(row => row.V, 2).Update();
                kept.Commit();
            }

            Assert.Equal([2, 2, 2], (await ours.ToListAsync()).Select(row => row.V));
        });

    [Table("t")]
    private sealed class Row
    {
        [Column("id"), PrimaryKey]
        public int Id { get; set; }

        [Column("v")]
        public int V { get; set; }
    }
}
