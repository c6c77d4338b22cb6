using Ccr.AtomicActionLog.Recovery;
using Ccr.AtomicActionLog.Storage;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Service;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Files.Records;

/// <summary>
/// Saves the whole records of a damaged journal as files of the state directory. A lost record may have ended an
/// earlier image, which must then not be applied again. So an image stays prepared only where that would show.
/// </summary>
internal sealed class JournalSalvage(StateFolder state, ILogger logger)
{
    /// <summary>Each value, with the number of records that were lost before its last copy.</summary>
    private readonly Dictionary<string, (ReadOnlyMemory<byte> Value, long LostBefore)> _values = [];

    /// <summary>The last image of each file. An earlier one has ended, because it held the file's lock.</summary>
    private readonly Dictionary<string, BranchKey> _lastImages = new(FileName.Comparer);
    private long _lost;

    /// <summary>It changes nothing in the journal, and may be repeated after a crash.</summary>
    internal void Run(string directory)
    {
        try
        {
            Read(new LogFiles(directory));
        }
        catch (LogFailedException failure) when (failure.Damage is not null)
        {
            // The high-water mark is damaged, so no record is known to be lost at the end. If the identity file is
            // damaged too, there are no records.
        }

        state.FindImages(logger).ForEach(NoteFiles);
        foreach ((ReadOnlyMemory<byte> value, long lostBefore) in _values.Values)
        {
            if (RedoCodec.ReadOutcome(value) is { } outcome)
            {
                state.WriteOutcome(outcome);
            }
            else if (RedoCodec.ReadHead(value) is { } image && image.Entries.All(entry => IsLast(image, entry)))
            {
                Save(image, value, _lost - lostBefore);
            }
        }

        state.Names.Force();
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

        long last = 0;
        using RecordScanner scanner = new(files, identity, files.Segments());
        while (scanner.Next(out FoundRecord record))
        {
            if (record.Sequence > last)
            {
                _lost += record.Sequence - last - 1;
                last = record.Sequence;
                Take(record.Content);
            }
        }

        _lost += Math.Max(0, (HighWaterMark.Read(files, identity.Log)?.Sequence ?? 0) - last);
    }

    private void Take(LogContent? content)
    {
        switch (content)
        {
            case Checkpoint part:
                part.Live.ToList().ForEach(Take);
                break;
            case JournalEntry { Value.IsEmpty: true } removal:
                _values.Remove(removal.Key);
                break;
            case JournalEntry entry:
                _values[entry.Key] = (entry.Value, _lost);
                NoteFiles(RedoCodec.ReadHead(entry.Value));
                break;
            default:
                break;
        }
    }

    private void NoteFiles(RedoImage? image)
    {
        foreach (RedoEntry entry in image?.Entries ?? [])
        {
            _lastImages[entry.Path.Text] = image!.Key;
        }
    }

    private bool IsLast(RedoImage image, RedoEntry entry) => _lastImages[entry.Path.Text] == image.Key;

    /// <summary>
    /// If the one lost record was the end of a prepared branch, its manager repeats that order, and the files show that
    /// it is done. Two lost records could also hide a later change that has restored those files. A one-phase decision
    /// has no manager to repeat it, and may have been taken back.
    /// </summary>
    private void Save(RedoImage image, ReadOnlyMemory<byte> octets, long lostAfter)
    {
        if (lostAfter <= (image.Decided ? 0 : 1))
        {
            state.SaveImage(image.Key, octets);
            return;
        }

        string kept = state.KeepImage(image.Key, octets);
        string others = image.Entries.Count > 1 ? $" and {image.Entries.Count - 1} other files" : "";
        string text = $"The journal has lost records after the image of {image.Key}, so whether it was applied to "
            + $"'{image.Entries[0].Path}'{others} is unknown. Its updates are kept in '{kept}'.";
        logger.FilesWarning(text);
        if (image.Decided)
        {
            state.WriteOutcome(new KeptOutcome(image.Key, image.Promised, true, DoneOutcome.Hazard, text));
        }
    }
}
