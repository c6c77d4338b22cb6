using Ccr.Core.Protocol.Messages.Profile;
using Ccr.FileServer.Records;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Records;

/// <summary>
/// The images and outcomes of branches. Each has a record in the journal, and a large image also has a file. The end
/// of an image is durable before its locks are released, so a start never finds two images of one file.
/// </summary>
internal sealed class BranchRecords : IDisposable
{
    private readonly StateFolder _state;
    private readonly CommitNotes _notes;
    private readonly Journal _journal;
    private readonly FileStoreOptions _options;
    private readonly IncarnationFile? _last;
    private readonly Func<bool> _isAlone;
    private SalvageRecord? _salvage;
    private bool _hasStarted;

    /// <summary>Opens the journal. A damaged one is replaced, after its whole records have been saved.</summary>
    /// <param name="state">The state directory.</param>
    /// <param name="options">The store's options.</param>
    /// <param name="last">What the last run has left. Null for a new state directory.</param>
    /// <param name="isAlone">True while only one transaction is open.</param>
    /// <param name="failed">Told when the journal has failed.</param>
    internal BranchRecords(
        StateFolder state, FileStoreOptions options, IncarnationFile? last, Func<bool> isAlone, Action<string> failed)
    {
        (_state, _options, _last, _isAlone) = (state, options, last, isAlone);
        _notes = new CommitNotes(options.NotesFile, options.Booted);
        try
        {
            _journal = new JournalStart(state, _notes, options, failed).Open(last);
        }
        catch
        {
            _notes.Dispose();
            throw;
        }
    }

    /// <summary>Flushes of the journal and of the notes so far, for tests and figures.</summary>
    internal (long Journal, long Notes) Forces => (_journal.Forces, _notes.Forces);

    /// <summary>True if there is no image and no outcome.</summary>
    internal bool IsEmpty => _journal.Keys() is [] or [SalvageRecord.Key];

    /// <summary>This start, and then those of which nothing is lost.</summary>
    internal IReadOnlyList<JournalPosition> WholeStarts =>
        [_journal.Start, .. _journal.Earlier.Ends, .. _salvage is { HasLost: false } ? _salvage.Starts.Ends : []];

    /// <inheritdoc/>
    public void Dispose()
    {
        _journal.Dispose();
        _notes.Dispose();
    }

    /// <summary>Returns every image without its contents, and every outcome. Removes files without a record.</summary>
    internal async Task<(List<RedoImage> Images, List<KeptOutcome> Outcomes)> StartAsync()
    {
        await FormerFiles.AdoptAsync(_state, _journal, _last?.IsOfFormerRelease ?? false, _options.Logger)
            .ConfigureAwait(true);
        _salvage = SalvageRecord.Read(_journal[SalvageRecord.Key]);
        List<ReadOnlyMemory<byte>> values = _journal.Keys().ConvertAll(key => _journal[key]);
        List<RedoImage> images = [.. values.Select(_state.HeadOf).OfType<RedoImage>()];
        HashSet<string> digests = [.. images.Select(image => StateFolder.Digest(image.Key))];
        _state.RemoveImagesExcept(digests);
        _notes.Start(digests, _journal.Position);
        _hasStarted = true;
        return (images, [.. values.Select(RedoCodec.ReadOutcome).OfType<KeptOutcome>()]);
    }

    /// <summary>No commit begins any more.</summary>
    internal void Stop()
    {
        if (_hasStarted)
        {
            _notes.Stop();
        }
    }

    /// <summary>True if a branch that was prepared here, and has no record now, has ended (SEM-24).</summary>
    /// <param name="key">The branch.</param>
    /// <param name="prepared">From its vote. Null if the vote or the manager is of a release up to 0.7.0.</param>
    internal bool ProvesEnd(BranchKey key, JournalPosition? prepared) => prepared is null
        ? _last is not null && _salvage is not { HasLost: true }
        : _journal.Reaches(prepared) || _salvage?.ProvesEnd(StateFolder.Digest(key), prepared) == true;

    /// <summary>Makes an image durable, and returns its record.</summary>
    internal async Task<JournalPosition> WriteImageAsync(RedoImage image, DiskThreads disk)
    {
        string digest = StateFolder.Digest(image.Key);
        List<ReadOnlyMemory<byte>> parts = RedoCodec.WriteImage(image);
        _options.Fault(FaultPoint.BeforeImage);
        _notes.Write(digest, CommitProgress.Prepared, _journal.Position);
        Task<long>? flushed = parts.Sum(part => part.Length) <= Journal.ValueOctetsMax
            ? _journal.TryAdd(digest, Joined(parts), _isAlone())
            : null;
        FaultPoint durable = flushed is null ? FaultPoint.ImageListed : FaultPoint.ImageWritten;
        if (flushed is null)
        {
            // The file is durable first. So a record without a whole file is damage, and never an interrupted write.
            await _state.WriteImageAsync(image.Key, parts, disk).ConfigureAwait(true);
            flushed = _journal.AddShortAsync(digest, RedoCodec.WritePointer(image), _isAlone());
        }

        long record = await flushed.ConfigureAwait(true);
        _notes.Write(digest, CommitProgress.Prepared, _journal.Position);
        _options.Fault(durable);
        return _journal.Start with { Record = record };
    }

    /// <summary>The image with its contents; null when it is damaged.</summary>
    internal RedoImage? LoadImage(BranchKey key) => RedoCodec.ReadImage(_journal[StateFolder.Digest(key)]) switch
    {
        { IsPointer: true } => RedoCodec.ReadImage(_state.ReadImage(key)),
        var image => image,
    };

    /// <summary>A change to a file of the image is another program's, unless it is older than this time.</summary>
    internal long OwnUntilNs(RedoImage image) => _notes.Of(StateFolder.Digest(image.Key)) switch
    {
        { Progress: CommitProgress.Begun } => long.MaxValue,
        { Progress: CommitProgress.Unknown } note when !image.HasMoves => note.TimeNs,
        _ => long.MinValue,
    };

    /// <summary>Notes that a commit changes its files from now on.</summary>
    internal void Begin(RedoImage image, bool recovered)
    {
        _notes.Write(StateFolder.Digest(image.Key), CommitProgress.Begun, _journal.Position);
        if (recovered || image.HasMoves)
        {
            _notes.Force();
        }
    }

    /// <summary>Removes a branch's image durably, if it has one.</summary>
    internal async Task RemoveImageAsync(BranchKey key)
    {
        await EndAsync(key, default, FaultPoint.ImageRemoved).ConfigureAwait(true);
        _options.Fault(FaultPoint.RemovalForced);
    }

    /// <summary>Replaces a branch's image by its outcome, durably.</summary>
    /// <param name="outcome">The outcome.</param>
    /// <param name="unapplied">After damage: what the operator gets. Null: the image's file as it is.</param>
    internal async Task KeepOutcomeAsync(KeptOutcome outcome, RedoImage? unapplied)
    {
        if (outcome.Outcome != DoneOutcome.Committed)
        {
            _state.Keep(outcome.Key, unapplied is null ? [] : RedoCodec.WriteImage(unapplied));
        }

        await EndAsync(outcome.Key, RedoCodec.WriteOutcome(outcome), FaultPoint.OutcomeWritten).ConfigureAwait(true);
        _options.Fault(FaultPoint.OutcomeForced);
    }

    /// <summary>Removes an outcome without a flush. One that comes back is reported and forgotten again.</summary>
    internal void RemoveOutcome(BranchKey key) => _journal.ReplaceLater(StateFolder.Digest(key), default);

    private static byte[] Joined(List<ReadOnlyMemory<byte>> parts)
    {
        byte[] whole = new byte[parts.Sum(part => part.Length)];
        int at = 0;
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            part.CopyTo(whole.AsMemory(at));
            at += part.Length;
        }

        return whole;
    }

    private async Task EndAsync(BranchKey key, ReadOnlyMemory<byte> outcome, FaultPoint written)
    {
        string digest = StateFolder.Digest(key);
        ReadOnlyMemory<byte> value = _journal[digest];
        if (!value.IsEmpty)
        {
            Task flushed = _journal.ReplaceAsync(digest, outcome, _isAlone());
            _options.Fault(written);
            await flushed.ConfigureAwait(true);
        }

        _notes.Drop(digest);
        if (value.IsEmpty || RedoCodec.IsPointer(value.Span))
        {
            _state.RemoveImage(key);
        }
    }
}
