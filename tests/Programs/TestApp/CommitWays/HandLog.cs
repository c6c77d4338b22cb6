using System.Threading.Channels;
using Npgsql;

namespace Ccr.TestApp.CommitWays;

/// <summary>A fenced log in a table, with group commit and without recovery.</summary>
internal sealed class HandLog
{
    /// <summary>About the size of Ccr's records log-ready and log-commit.</summary>
    private const int RecordBytes = 280;

    private const string Tables = """
        DROP TABLE IF EXISTS hand_slot, hand_log;
        CREATE TABLE hand_slot (mark int PRIMARY KEY, position bigint) WITH (fillfactor = 50);
        CREATE TABLE hand_log (position bigint PRIMARY KEY, batch bytea);
        INSERT INTO hand_slot VALUES (1, 0)
        """;

    private const string Append = """
        WITH slot AS (UPDATE hand_slot SET position = position + 1 WHERE mark = 1 RETURNING position)
        INSERT INTO hand_log SELECT position, $1 FROM slot
        """;

    private readonly Channel<TaskCompletionSource> _records = Channel.CreateUnbounded<TaskCompletionSource>();

    public static async Task<HandLog> StartAsync(NpgsqlDataSource database)
    {
        NpgsqlConnection connection = await database.OpenConnectionAsync();
        await ByHand.ExecuteAsync(connection, Tables);
        HandLog log = new();
        _ = log.WriteBatchesAsync(connection);
        return log;
    }

    /// <summary>Completes when one more record is flushed.</summary>
    public Task WriteAsync()
    {
        TaskCompletionSource flushed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _records.Writer.TryWrite(flushed);
        return flushed.Task;
    }

    private async Task WriteBatchesAsync(NpgsqlConnection connection)
    {
        NpgsqlParameter<byte[]> bytes = new() { TypedValue = [] };
        await using NpgsqlCommand append = new(Append, connection) { Parameters = { bytes } };
        await append.PrepareAsync();
        List<TaskCompletionSource> batch = [];
        while (await _records.Reader.WaitToReadAsync())
        {
            while (_records.Reader.TryRead(out TaskCompletionSource? record))
            {
                batch.Add(record);
            }

            bytes.TypedValue = new byte[batch.Count * RecordBytes];
            Task written = append.ExecuteNonQueryAsync();
            await written.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (TaskCompletionSource record in batch)
            {
                record.SetFromTask(written);
            }

            batch.Clear();
        }
    }
}
