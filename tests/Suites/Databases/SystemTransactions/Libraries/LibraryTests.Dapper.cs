using System.Data.Common;
using Dapper;

namespace Ccr.SystemTransactions.Tests;

/// <content>Dapper.</content>
public sealed partial class LibraryTests
{
    private const string Insert = "INSERT INTO t VALUES (@id, 1)";

    [Theory]
    [Trait("Category", "Integration")]
    [MemberData(nameof(WaysAndEnds))]
    public Task Dapper_writes_reads_and_passes_lists(Way way, bool commits) =>
        InBothAsync(way, commits, async (database, connection) =>
        {
            // Dapper passes a list to Npgsql as an array, and spells it out for other drivers.
            string ours = database == "orders" ? "id = ANY(@ids)" : "id IN @ids";
            object list = new { ids = _rows };
            Assert.Equal(3, await connection.ExecuteAsync(Insert, _rows.Select(id => new { id })));
            Assert.Equal(_rows, connection.Query<int>($"SELECT id FROM t WHERE {ours} ORDER BY id", list, null, false));

            await connection.OpenAsync();
            await using (DbTransaction undone = await connection.BeginTransactionAsync())
            {
                Assert.Equal(3, await connection.ExecuteAsync($"DELETE FROM t WHERE {ours}", list, undone));
            }

            await using SqlMapper.GridReader two =
                await connection.QueryMultipleAsync($"SELECT * FROM t WHERE {ours}; SELECT 7", list);
            Assert.Equal(3, (await two.ReadAsync<Thing>()).Sum(thing => thing.V));
            Assert.Equal(7, await two.ReadSingleAsync<int>());
        });
}
