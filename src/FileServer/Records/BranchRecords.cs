using Ccr.AtomicActionLog;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Service;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Records;

/// <summary>
/// The images and outcomes of branches. An image goes to the journal, or to a file of its own if it does not fit
/// there. Its end is durable before its locks are released, so a start never finds two images of one file.
/// </summary>
internal sealed class BranchRecords : IDisposable
{
    private readonly StateFolder _state;
    private readonly Journal _journal;
    private readonly FileStoreOptions _options;
    private readonly Func<bool> _isAlone;
    private readonly bool _hasLostRecords;

    /// <summary>Opens the journal. A damaged one is replaced, after its whole records have been saved.</summary>
    /// <param name="state">The state directory.</param>
    /// <param name="options">The store's options.</param>
    /// <param name="last">What the last run has left. Null for a new state directory.</param>
    /// <param name="isAlone">True while only one transaction is open.</param>
    /// <param name="failed">Told when the journal has failed.</param>
    internal BranchRecords(
        StateFolder state, FileStoreOptions options, IncarnationFile? last, Func<bool> isAlone, Action<string> failed)
    {
        (_state, _options, _isAlone) = (state, options, isAlone);
        try
        {
            _journal = OpenJournal(last?.NeedsJournal ?? LogInspector.HasBegun(state.JournalPath), failed);
        }
        catch (LogFailedException failure)
        {
            throw new IOException(failure.Message, failure.InnerException);
        }

        foreach (string damaged in state.DamagedJournals())
        {
            _hasLostRecords = true;
            options.Logger.FilesWarning(
                $"'{damaged}' is a journal that has lost records. A commit of an unknown branch is reported as a "
                + "heuristic hazard. Remove it when 'ccrctl list' shows no transaction from before the damage.");
        }
    }

    /// <summary>Flushes of the journal so far, for tests and figures.</summary>
    internal long JournalForces => _journal.Forces;

    /// <summary>True if there is no image, and the journal holds no outcome.</summary>
    internal bool IsEmpty => _journal.Values() is [] && !_state.HasImages();

    /// <inheritdoc/>
    public void Dispose() => _journal.Dispose();

    /// <summary>Every image without its contents, and every outcome.</summary>
    internal (List<RedoImage> Images, List<KeptOutcome> Outcomes) Find()
    {
        List<ReadOnlyMemory<byte>> values = _journal.Values();
        return (
            [.. _state.FindImages(_options.Logger), .. values.Select(RedoCodec.ReadHead).OfType<RedoImage>()],
            [.. _state.FindOutcomes(), .. values.Select(RedoCodec.ReadOutcome).OfType<KeptOutcome>()]);
    }

    /// <summary>True if the disk may have damaged an image of this branch.</summary>
    internal bool MayHaveLost(BranchKey key) => _hasLostRecords || _state.HasDamagedImage(key);

    /// <summary>Makes an image durable. It calls <paramref name="reserve"/> once a start would find it.</summary>
    internal async Task WriteImageAsync(RedoImage image, Action reserve)
    {
        List<ReadOnlyMemory<byte>> parts = RedoCodec.WriteImage(image);
        _options.Fault(FaultPoint.BeforeImage);
        if (parts.Sum(part => part.Length) <= Journal.ValueOctetsMax
            && _journal.TryAdd(StateFolder.Digest(image.Key), Joined(parts), _isAlone()) is { } flushed)
        {
            await flushed.ConfigureAwait(true);
            _options.Fault(FaultPoint.ImageWritten);
            reserve();
            _options.Fault(FaultPoint.SpaceReserved);
        }
        else
        {
            _state.WriteImage(image.Key, parts, reserve);
        }
    }

    /// <summary>The image with its contents; null when it is damaged.</summary>
    internal RedoImage? LoadImage(BranchKey key) => RedoCodec.ReadImage(
        _journal[StateFolder.Digest(key)] is { IsEmpty: false } value ? value : _state.ReadImage(key));

    /// <summary>Removes a branch's image durably, if it has one.</summary>
    internal async Task RemoveImageAsync(BranchKey key)
    {
        string name = StateFolder.Digest(key);
        if (!_journal[name].IsEmpty)
        {
            Task flushed = _journal.ReplaceAsync(name, default, _isAlone());
            _options.Fault(FaultPoint.ImageRemoved);
            await flushed.ConfigureAwait(true);
        }
        else if (_state.RemoveImage(key))
        {
            _options.Fault(FaultPoint.ImageRemoved);
            _state.Names.Force();
        }

        _options.Fault(FaultPoint.RemovalForced);
    }

    /// <summary>Replaces a branch's image by its outcome, durably.</summary>
    internal async Task KeepOutcomeAsync(KeptOutcome outcome)
    {
        string name = StateFolder.Digest(outcome.Key);
        if (outcome.Outcome == DoneOutcome.Committed && !_journal[name].IsEmpty)
        {
            Task flushed = _journal.ReplaceAsync(name, RedoCodec.WriteOutcome(outcome), _isAlone());
            _options.Fault(FaultPoint.OutcomeWritten);
            await flushed.ConfigureAwait(true);
            _options.Fault(FaultPoint.OutcomeForced);
            return;
        }

        _state.WriteOutcome(outcome);
        await DropImageAsync(outcome).ConfigureAwait(true);
    }

    /// <summary>Removes the image of a branch whose outcome has a file. After damage, a copy is kept.</summary>
    internal async Task DropImageAsync(KeptOutcome outcome)
    {
        if (outcome.Outcome != DoneOutcome.Committed)
        {
            string kept = _journal[StateFolder.Digest(outcome.Key)] is { IsEmpty: false } value
                ? _state.KeepImage(outcome.Key, value)
                : _state.SetImageAside(outcome.Key);
            _options.Logger.FilesWarning(
                $"The updates of {outcome.Key} that could not be applied are kept in '{kept}'.");
            _state.Names.Force();
        }

        await RemoveImageAsync(outcome.Key).ConfigureAwait(true);
    }

    /// <summary>Removes an outcome without a flush. One that comes back is reported and forgotten again.</summary>
    internal void RemoveOutcome(BranchKey key)
    {
        string name = StateFolder.Digest(key);
        if (_journal[name].IsEmpty)
        {
            _state.RemoveOutcome(key);
        }
        else
        {
            _journal.RemoveLater(name);
        }
    }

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

    private Journal OpenJournal(bool isNeeded, Action<string> failed)
    {
        string path = _state.JournalPath;
        string damage = $"The journal '{path}' is missing.";
        try
        {
            if (!isNeeded || LogInspector.HasBegun(path))
            {
                return new Journal(path, _options.Time, failed);
            }
        }
        catch (LogFailedException failure) when (failure.Damage is not null)
        {
            damage = failure.Damage;
        }

        _options.Logger.FilesWarning($"{damage} The file Server begins a new journal.");
        if (isNeeded)
        {
            Folder.MakePrivate(path);
            new JournalSalvage(_state, _options.Logger).Run(path);
            _state.SetJournalAside();
        }
        else
        {
            Directory.Delete(path, recursive: true);
        }

        return new Journal(path, _options.Time, failed);
    }
}
