using Ccr.AtomicActionLog.Storage;
using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActionLog.Recovery;

/// <summary>
/// Reads a log and judges it (SEM-18). Changes nothing: either the log holds every record that was promised, as far
/// as the records and the high-water mark can show it, or it is refused with a sentence that names what is missing.
/// </summary>
internal sealed class LogRecovery
{
    /// <summary>Ends the error for a log that has lost records. A backup would lack the later decisions.</summary>
    internal const string LostRecordsAdvice =
        "Do not restore the log from a backup. If the node's current log exists elsewhere, start the node there. "
        + "Otherwise run 'ccrctl node new-log --data DIR' for its data directory (docs/operations/troubleshooting.md). "
        + "Nothing was changed.";

    private readonly LogFiles _files;
    private readonly LogIdentityFile _identity;
    private readonly List<string> _notices = [];
    private readonly LiveRecords _live = new();
    private long _firstSequence;
    private long _lastSequence;
    private long _end;
    private FoundRecord? _behindHole;

    private LogRecovery(LogFiles files, LogIdentityFile identity)
    {
        _files = files;
        _identity = identity;
    }

    /// <summary>Reads the log.</summary>
    /// <exception cref="LogFailedException">It must not be written on.</exception>
    internal static RecoveredLog Run(LogFiles files, LogIdentityFile identity)
    {
        try
        {
            HighWaterSlot? mark = HighWaterMark.Read(files, identity.Log);
            return new LogRecovery(files, identity).Read(mark);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new LogFailedException(
                $"The log in '{files.Root}' cannot be read ({Printable.Clause(failure.Message)}): nothing was changed. "
                + "Check the disk, then start again.",
                failure);
        }
    }

    private RecoveredLog Read(HighWaterSlot? mark)
    {
        List<int> segments = _files.Segments();
        int runStart = StartOfLastRun(segments);
        bool junkBehind = Scan(segments[runStart..]);
        CheckFront(segments, runStart);
        CheckHighWater(mark, junkBehind);
        if (junkBehind)
        {
            _notices.Add(
                $"The data after record {_lastSequence} is not a complete record (a write was interrupted, or is in "
                + "progress): the next start truncates it.");
        }

        int first = segments.Count == 0 ? 0 : segments[runStart];
        return new RecoveredLog(
            _live, _lastSequence, _live.Identity?.Epoch ?? 0, _end, first, _notices);
    }

    // True when something other than zero stands behind the last record.
    private bool Scan(IReadOnlyList<int> segments)
    {
        using RecordScanner scanner = new(_files, _identity, segments);
        bool stale = false;
        while (scanner.Next(out FoundRecord record))
        {
            LogContent content = record.Content ?? throw FromTheFuture(record);
            long expected = _lastSequence + 1;
            if (_lastSequence != 0 && record.Sequence >= expected + (_behindHole is null ? 1 : 0))
            {
                PassTorn(record, expected);
                continue;
            }

            if (_lastSequence != 0 && record.Sequence < expected)
            {
                stale = true;
                continue;
            }

            Take(record, content, stale);
            stale = false;
        }

        NoteTorn();
        return stale || (scanner.JunkBehind && _behindHole is null);
    }

    // Records behind a hole do no harm if the stop of the machine tore one write, and nobody was told of any of them
    // (docs/internals/adr/0007-torn-batches.md): none claims that the first missing one was forced, all stand on one
    // page (a page is durable before the next is begun), and a sector in the hole was never written. Otherwise it is
    // damage.
    private void PassTorn(in FoundRecord record, long missing)
    {
        _behindHole ??= record;
        FoundRecord first = _behindHole.Value;
        bool samePage = (record.Address ^ first.Address) < _identity.Geometry.PageOctets;
        if (!first.TornBefore || !samePage || record.ForcedBefore >= missing)
        {
            throw DamagedInTheMiddle(first, missing);
        }
    }

    private void NoteTorn()
    {
        if (_behindHole is { } behind)
        {
            _notices.Add(
                $"The machine stopped during a write: record {_lastSequence + 1} did not reach the disk "
                + $"({Place(_end)}), though record {behind.Sequence} of the same write did. None of them is known to "
                + "have been flushed, so no transaction depends on them: the next start truncates them.");
        }
    }

    private void Take(in FoundRecord record, LogContent content, bool stale)
    {
        CheckOwner(record, content);
        if (stale || record.JunkBefore)
        {
            _notices.Add(
                $"There is invalid data before record {record.Sequence} ({Place(record.Address)}). No record is "
                + "missing there, but something other than the log wrote it: check the disk.");
        }

        _firstSequence = _lastSequence == 0 ? record.Sequence : _firstSequence;
        _lastSequence = record.Sequence;
        _end = record.Address + record.Octets;
        _live.Apply(content, record.Octets);
    }

    private void CheckOwner(in FoundRecord record, LogContent content)
    {
        ManagerIdentity? writer = content switch
        {
            EpochRecord { Format: > LogIdentityFile.Format } => throw FromTheFuture(record),
            EpochRecord epoch => epoch.Identity,
            Checkpoint checkpoint => checkpoint.Identity,
            _ => null,
        };
        if (writer is not null && writer.Node != _identity.Node)
        {
            throw new LogFailedException(
                $"Record {record.Sequence} of the log in '{_files.Root}' was written by node {writer.Node}, not by "
                + $"node {_identity.Node}: a node can only use its own log. Nothing was changed.");
        }
    }

    // Segments before a gap in the numbers are leftovers of a checkpoint, if the run behind the gap holds one.
    private static int StartOfLastRun(List<int> segments)
    {
        int start = Math.Max(segments.Count - 1, 0);
        while (start > 0 && segments[start - 1] == segments[start] - 1)
        {
            start--;
        }

        return start;
    }

    private void CheckFront(List<int> segments, int runStart)
    {
        if (_live.HasCheckpoint || (_firstSequence <= 1 && runStart == 0))
        {
            return;
        }

        int missing = segments[runStart] - 1;
        throw Lost(
            $"The log in '{_files.Root}' is not complete: "
            + (_firstSequence > 1 ? $"records before {_firstSequence} are missing" : "whole files are missing")
            + (missing >= 0 ? $" (the file '{Path.GetFileName(_files.Segment(missing))}')" : "")
            + ", and no checkpoint replaces them.");
    }

    private void CheckHighWater(HighWaterSlot? mark, bool junkBehind)
    {
        if (mark is not { } slot)
        {
            CheckWithoutHighWater(junkBehind);
            return;
        }

        if (_lastSequence < slot.Sequence && _behindHole is { } behind)
        {
            throw DamagedInTheMiddle(behind, _lastSequence + 1);
        }

        if (_lastSequence < slot.Sequence)
        {
            throw Lost(
                $"The end of the log in '{_files.Root}' is missing: records {_lastSequence + 1} to {slot.Sequence} "
                + $"were durable on {slot.When}, and the log ends with record {_lastSequence} ({Place(_end)}).");
        }

        if (!slot.CleanStop)
        {
            _notices.Add(
                "The previous run was not stopped cleanly. Recovery finishes its transactions from the log, which ends "
                + $"with record {_lastSequence} (known to be complete up to record {slot.Sequence}).");
        }
    }

    private void CheckWithoutHighWater(bool junkBehind)
    {
        if (_lastSequence == 0 && junkBehind)
        {
            throw Lost(
                $"The log in '{_files.Root}' has no high-water mark (the file 'witness') and no complete record, but "
                + "it is not empty.");
        }

        _notices.Add(
            "The log's high-water mark (the file 'witness') was emptied: the log is accepted as ending with record "
            + $"{_lastSequence}.");
    }

    private static LogFailedException Lost(string damage) => LogFailedException.Damaged(damage, LostRecordsAdvice);

    private LogFailedException DamagedInTheMiddle(in FoundRecord record, long expected) => Lost(
        $"The log in '{_files.Root}' is damaged in the middle: "
        + (record.Sequence - 1 == expected
            ? $"record {expected} is"
            : $"records {expected} to {record.Sequence - 1} are")
        + $" missing or damaged ({Place(_end)}), but the later record {record.Sequence} ({Place(record.Address)}) is "
        + "intact.");

    private LogFailedException FromTheFuture(in FoundRecord record) => new(
        $"The log in '{_files.Root}' was written by a newer version: this program does not know the record at "
        + $"{Place(record.Address)}. Start the newer program. Nothing was changed.");

    private string Place(long address)
    {
        int segment = _identity.Geometry.SegmentOf(address);
        return $"byte {address - _identity.Geometry.StartOf(segment)} of {Path.GetFileName(_files.Segment(segment))}";
    }
}
