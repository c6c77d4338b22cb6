namespace Ccr.Resources.Databases;

/// <summary>
/// What a process that has run through a failover of the store can say for the slots of others (ADR 0021). If the new
/// server has this process's last heartbeat, it was receiving from the old one then. If the old one waited for all its
/// standbys then, the new one has every confirmed write. It is no clone: this process's own connection has led to it.
/// </summary>
internal sealed class FailoverCheck(SlotTable table, StoreReports reports)
{
    private (string Origin, bool IsSynchronous, SlotRow[] Own)? _last;

    /// <summary>The store has lost something.</summary>
    public void Forget() => _last = null;

    /// <summary>Takes a heartbeat that has shown no loss.</summary>
    /// <param name="rows">All rows, before the heartbeat.</param>
    /// <param name="own">Those that it has raised.</param>
    /// <param name="cancel">Ends the wait.</param>
    public void Saw(IReadOnlyList<SlotRow> rows, SlotRow[] own, CancellationToken cancel)
    {
        string origin = table.Origin;
        if (_last is (string before, bool isSynchronous, SlotRow[] ownBefore) && !Fingerprint.AreSame(before, origin)
            && ownBefore.Any(old => own.Any(now => HasLastBeat(old, now))))
        {
            // After any other failover a free slot gets a new log, which needs no report.
            foreach (SlotRow row in rows.Where(row => row.IsUsable && (isSynchronous || row.Status == SlotRow.Free)
                && Fingerprint.AreSame(row.Origin, before) && row.Origin.All(c => char.IsAsciiHexDigit(c) || c == '-')))
            {
                table.SetOrigin(row, isSynchronous ? origin : "", cancel);
            }

            reports.FailedOver(isSynchronous);
        }

        _last = (origin, table.Server.IsSynchronous, own);
    }

    /// <summary>Each write of the log raises both numbers, and must not hide a heartbeat that is lost.</summary>
    private static bool HasLastBeat(SlotRow old, SlotRow now) =>
        old.Mark == now.Mark && now.Beat - now.Position > old.Beat - old.Position;
}
