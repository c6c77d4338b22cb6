using System.Data.Common;
using Ccr.CcrManager;
using Ccr.Client;

namespace Ccr.Resources.Databases;

/// <summary>
/// While a session holds an old snapshot, PostgreSQL keeps every version of a slot's row, and each update reads them
/// all. Then one write also appends empty batches, and the next writes fill them without an update (ADR 0021).
/// </summary>
internal sealed class BatchReservation(SlotTable table, StoreSql sql)
{
    /// <summary>A snapshot is old when it has lasted for this many writes.</summary>
    private const int WritesPerCheck = 128;

    private string? _query = sql.OldestSnapshot;
    private string _oldest = "";
    private long _writesSinceCheck, _batches, _next, _end, _lastFilled;

    /// <summary>The position of the next empty batch, or 0.</summary>
    public long Next => _next <= _end ? _next : 0;

    /// <summary>
    /// The position of the last write if the slot's row does not show it, or 0. Any thread may read it.
    /// </summary>
    public long LastFilled => Volatile.Read(ref _lastFilled);

    /// <summary>How many empty batches the next write appends. They last until the log is due for compaction.</summary>
    public int CountToReserve(CancellationToken cancel) => _writesSinceCheck >= WritesPerCheck && HasOldSnapshot(cancel)
        ? BatchLog.BatchesPerSnapshot - 1 - (int)(_batches % BatchLog.BatchesPerSnapshot)
        : 0;

    public void Written(BatchWrite write)
    {
        (_writesSinceCheck, _batches) = (_writesSinceCheck + 1, write.Snapshot is null ? _batches + 1 : 0);
        (_next, _end) = (write.At + 1, write.To);
        Volatile.Write(ref _lastFilled, write.Fills);
    }

    /// <summary>Drops the reservation. The store has lost writes, so the whole log is written again.</summary>
    public void Forget()
    {
        (_next, _end) = (0, 0);
        Volatile.Write(ref _lastFilled, 0);
    }

    private bool HasOldSnapshot(CancellationToken cancel)
    {
        string before = _oldest;
        (_writesSinceCheck, _oldest) = (0, "");
        try
        {
            _oldest = _query is null ? "" : table.QueryText(_query, isHeartbeat: false, cancel);
        }
        catch (IOException e) when (e.InnerException is DbException && !TransientErrors.IsTransient(e))
        {
            _query = null; // an administrator can deny the views
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The write that follows waits for the store.
        }

        return _oldest.Length > 0 && _oldest == before;
    }
}
