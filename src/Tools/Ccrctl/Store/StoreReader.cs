using System.Data.Common;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Store;

/// <summary>The queries of ccrctl on the tables of a log store. They lock no row, and so delay no replica.</summary>
internal static class StoreReader
{
    /// <summary>All slots without their details.</summary>
    public static Task<List<SlotRow>> RowsAsync(ReadOnlyDatabase store, CancellationToken cancel)
    {
        StoreSql sql = store.Kind.Store!;
        string query = $"SELECT {SlotRow.Columns}, {sql.HasSession} FROM {sql.Slots}";
        return store.ReadAsync(connection => Sql.RowsAsync(connection, query, SlotRow.Read, cancel), cancel);
    }

    /// <summary>A usable slot with its details.</summary>
    public static async Task<SlotRow> RowAsync(ReadOnlyDatabase store, string node, CancellationToken cancel)
    {
        StoreSql sql = store.Kind.Store!;
        string query = $"SELECT {SlotRow.Columns}, {sql.HasSession}, {SlotRow.Details} FROM {sql.Slots} "
            + $"WHERE node = '{node}'";
        return (await store.ReadAsync(connection => Sql.RowsAsync(connection, query, SlotRow.Read, cancel), cancel))
            .FirstOrDefault() ?? throw new CommandFailedException(ExitCodes.Unreachable, $"The slot {node} is gone.");
    }

    /// <summary>The slots that a command is about, with their logs.</summary>
    public static async Task<List<StoredSlot>> SlotsAsync(StoreRequest request, CancellationToken cancel)
    {
        if (request.Cluster is { } cluster)
        {
            return cluster.Slots(request.Slot);
        }

        await using ReadOnlyDatabase store = await request.ConnectAsync(cancel);
        return await SlotsAsync(store, request.Slot, cancel);
    }

    /// <summary>One slot or all, with their logs, by application and number.</summary>
    public static Task<List<StoredSlot>> SlotsAsync(ReadOnlyDatabase store, string? only, CancellationToken cancel) =>
        store.ReadAsync(connection => SlotsAsync(connection, store.Kind.Store!, only, cancel), cancel);

    private static async Task<List<StoredSlot>> SlotsAsync(
        DbConnection connection, StoreSql sql, string? only, CancellationToken cancel)
    {
        List<(string Application, SlotRow Row)> rows = await Sql.RowsAsync(
            connection,
            $"SELECT {SlotRow.Columns}, {sql.HasSession}, {SlotRow.Details}, application FROM {sql.Slots} "
            + "ORDER BY application, length(node), node",
            row => (row.Text(row.FieldCount - 1), SlotRow.Read(row)), cancel);
        List<StoredSlot> slots = [];
        foreach ((string application, SlotRow row) in rows.Where(one => only is null || one.Row.Node == only))
        {
            slots.Add(new StoredSlot(application, row, !row.IsUsable || row.FirstPosition == 0 ? []
                : await Sql.RowsAsync(
                    connection, sql.BatchesOf(row), batch => (batch.Number(0), (byte[])batch.GetValue(1)), cancel)));
        }

        return only is null || slots.Count > 0
            ? slots
            : throw new CommandFailedException(ExitCodes.Refused, $"The store has no slot '{only}': see status.");
    }
}
