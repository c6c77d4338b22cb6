using Ccr.AtomicActionLog.Recovery;
using Ccr.AtomicActionLog.Storage;
using Ccr.AtomicActions.Contract;
using Ccr.FileServer.Records;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Service;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Files.Records;

/// <summary>
/// Finds what a new journal takes over from a damaged one. A lost record may have ended an earlier image, which must
/// then not be applied again. So an image stays prepared only where that would show.
/// </summary>
internal sealed class JournalSalvage(StateFolder state, CommitNotes notes, ILogger logger)
{
    /// <summary>Each value, with the number of records that were lost before its last copy.</summary>
    private readonly Dictionary<string, (ReadOnlyMemory<byte> Value, long LostBefore)> _values = [];

    /// <summary>The last image of each file. An earlier one has ended, because it held the file's lock.</summary>
    private readonly Dictionary<string, BranchKey> _lastImages = new(FileName.Comparer);
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _saved = [];
    private readonly List<(long First, long Last)> _holes = [];
    private readonly List<string> _doubted = [];
    private readonly List<LogContent> _checkpoint = [];
    private long _lost, _last, _checkpointAt;

    /// <summary>Returns the values of the new journal. It changes nothing in the old one.</summary>
    /// <param name="directory">The old journal.</param>
    /// <param name="wasEmpty">True if the state directory says that it was closed without a live record.</param>
    internal Dictionary<string, ReadOnlyMemory<byte>> Run(string directory, bool wasEmpty)
    {
        LogFiles files = new(directory);
        try
        {
            Read(files);
        }
        catch (LogFailedException failure) when (failure.Damage is not null)
        {
            // The high-water mark is damaged, so only the notes tell of records that are lost at the end. If the
            // identity file is damaged too, there are no records.
        }

        StartsFile file = new(files);
        JournalStarts starts = JournalStarts.Read(file, file.LastEpoch, _last);
        long lacking = notes.Positions.Select(starts.Lacks).DefaultIfEmpty().Max();
        if (wasEmpty && lacking == 0)
        {
            return new() { [SalvageRecord.Key] = new SalvageRecord(false, starts, [], []).ToBytes() };
        }

        // The records of an earlier start that the file of starts knows may be lost with the end of the log.
        Lose(_last + 1, long.MaxValue, lacking);
        state.FindImages().Where(image => image.Format < RedoCodec.Format).ToList().ForEach(NoteFiles);
        foreach ((string digest, (ReadOnlyMemory<byte> value, long lostBefore)) in _values)
        {
            Judge(digest, value, _lost - lostBefore);
        }

        JudgeFilesWithoutRecord();
        _saved[SalvageRecord.Key] = new SalvageRecord(true, starts, _holes, _doubted).ToBytes();
        return _saved;
    }

    private void Read(LogFiles files)
    {
        LogIdentityFile? identity = HighWaterMark.IdentityOf(files) is { } log
            ? new LogIdentityFile(log, Journal.Owner, Journal.Geometry)
            : LogIdentityFile.Read(files);
        if (identity is null)
        {
            return;
        }

        using RecordScanner scanner = new(files, identity, files.Segments());
        while (scanner.Next(out FoundRecord record))
        {
            if (record.Sequence > _last)
            {
                LoseUpTo(record.Sequence - 1);
                _last = record.Sequence;
                Take(record.Content);
            }
        }

        LoseUpTo(HighWaterMark.Read(files, identity.Log)?.Sequence ?? 0);
    }

    private void LoseUpTo(long record)
    {
        if (record > _last)
        {
            Lose(_last + 1, record, record - _last);
            _last = record;
        }
    }

    private void Lose(long first, long last, long count)
    {
        _holes.Add((first, last));
        _lost += count;
        _checkpointAt = 0;
    }

    private void Take(LogContent? content)
    {
        switch (content)
        {
            case Checkpoint part:
                TakePart(part);
                break;
            case JournalEntry { Value.IsEmpty: true } removal:
                _values.Remove(removal.Key);
                break;
            case JournalEntry entry:
                _values[entry.Key] = (entry.Value, _lost);
                NoteFiles(state.HeadOf(entry.Value));
                break;
            default:
                break;
        }
    }

    /// <summary>A whole checkpoint has all that was live, so what was lost before it does not matter.</summary>
    private void TakePart(Checkpoint part)
    {
        if (part.Part == 1)
        {
            _checkpoint.Clear();
            _checkpointAt = _last;
        }

        _checkpoint.AddRange(part.Live);
        bool isWhole = part.Part == part.Parts && _checkpointAt != 0 && _checkpointAt + part.Parts - 1 == _last;
        if (isWhole)
        {
            _values.Clear();
            _holes.Clear();
        }

        (isWhole ? _checkpoint : part.Live).ToList().ForEach(Take);
    }

    private void NoteFiles(RedoImage? image)
    {
        foreach (RedoEntry entry in image?.Entries ?? [])
        {
            _lastImages[entry.Path.Text] = image!.Key;
        }
    }

    /// <summary>
    /// If the one lost record was the end of a prepared branch, its manager repeats that order, and the files show that
    /// it is done. Two lost records could also hide a later change that has restored those files. A one-phase decision
    /// has no manager to repeat it, and may have been taken back.
    /// </summary>
    private void Judge(string digest, ReadOnlyMemory<byte> value, long lostAfter)
    {
        if (RedoCodec.ReadOutcome(value) is not null)
        {
            _saved[digest] = value;
        }
        else if (state.HeadOf(value) is { } image)
        {
            if (image.Entries.Any(entry => _lastImages[entry.Path.Text] != image.Key))
            {
                _doubted.AddRange(state.HasKept(image.Key) ? [digest] : []); // it has ended, and that was its damage
            }
            else if (lostAfter <= (image.Decided ? 0 : 1) || IsStillPrepared(image))
            {
                _saved[digest] = value;
            }
            else
            {
                GiveUp(image, value);
            }
        }
    }

    /// <summary>The record of an image with a file of its own may be among the lost ones.</summary>
    private void JudgeFilesWithoutRecord()
    {
        HashSet<string> locked = new(
            _saved.Values.SelectMany(value => state.HeadOf(value)?.Entries ?? []).Select(entry => entry.Path.Text),
            FileName.Comparer);
        foreach (RedoImage image in state.FindImages().Where(
            image => image.Format == RedoCodec.Format && !_values.ContainsKey(StateFolder.Digest(image.Key))))
        {
            if (IsStillPrepared(image) && image.Entries.All(entry => locked.Add(entry.Path.Text)))
            {
                _saved[StateFolder.Digest(image.Key)] = RedoCodec.WritePointer(image);
            }
            else
            {
                GiveUp(image, RedoCodec.WritePointer(image));
            }
        }
    }

    /// <summary>If it was rolled back instead, its manager orders that again.</summary>
    private bool IsStillPrepared(RedoImage image) =>
        !image.Decided && notes.Of(StateFolder.Digest(image.Key))?.Progress == CommitProgress.Waiting;

    private void GiveUp(RedoImage image, ReadOnlyMemory<byte> value)
    {
        string digest = StateFolder.Digest(image.Key);
        state.Keep(image.Key, RedoCodec.ReadHead(value) is { IsPointer: true } ? [] : [value]);
        string files = image.Entries.Count > 1 ? $" and {image.Entries.Count - 1} other files" : "";
        string text = $"The journal has lost records of {image.Key}, so whether it was applied"
            + (image.IsPointer ? "" : $" to '{image.Entries[0].Path}'{files}") + $" is unknown. {KeptOutcome.Remedy}";
        logger.FilesWarning(text);
        _doubted.Add(digest);
        if (image.Decided)
        {
            _saved[digest] =
                RedoCodec.WriteOutcome(new KeptOutcome(image.Key, image.Promised, true, DoneOutcome.Hazard, text));
        }
    }
}
