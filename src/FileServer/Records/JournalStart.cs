using Ccr.AtomicActionLog;
using Ccr.AtomicActions.Contract;
using Ccr.Resources.Files.Records;
using Ccr.Resources.Files.Service;
using Ccr.Resources.Files.Store;

namespace Ccr.FileServer.Records;

/// <summary>Opens the journal. One that has lost records is replaced by what can be saved of it.</summary>
internal sealed class JournalStart(
    StateFolder state, CommitNotes notes, FileStoreOptions options, Action<string> failed)
{
    /// <summary>Returns a journal that has all records which the notes tell of, or says which it has lost.</summary>
    /// <param name="last">What the last run has left. Null for a new state directory.</param>
    /// <exception cref="IOException">It cannot be used.</exception>
    internal Journal Open(IncarnationFile? last)
    {
        try
        {
            state.FinishReplacement();
            bool hasBegun = LogInspector.HasBegun(state.JournalPath);
            string damage = $"The journal '{state.JournalPath}' is missing.";
            if ((hasBegun || (last?.NeedsJournal != true && notes.Positions.Count == 0))
                && TryOpen(ref damage) is { } journal)
            {
                return journal;
            }

            options.Logger.FilesWarning($"{damage} The file Server begins a new journal.");
            Replace(wasEmpty: last?.NeedsJournal == false);
            return new Journal(state.JournalPath, options.Time, failed);
        }
        catch (LogFailedException failure)
        {
            throw new IOException(failure.Message, failure.InnerException);
        }
    }

    private Journal? TryOpen(ref string damage)
    {
        try
        {
            Journal journal = new(state.JournalPath, options.Time, failed);
            if (notes.Positions.All(journal.Reaches))
            {
                return journal;
            }

            journal.Dispose();
            damage = $"The journal '{state.JournalPath}' lacks its latest records: it is damaged, or an older copy.";
        }
        catch (LogFailedException failure) when (failure.Damage is not null)
        {
            damage = failure.Damage;
        }

        return null;
    }

    /// <summary>The new journal is complete before the old one leaves, so a crash repeats or finishes this.</summary>
    private void Replace(bool wasEmpty)
    {
        string fresh = state.BeginReplacement();
        string? failure = null;
        using (Journal journal = new(fresh, options.Time, reason => failure = reason))
        {
            foreach ((string key, ReadOnlyMemory<byte> value) in
                new JournalSalvage(state, notes, options.Logger).Run(state.JournalPath, wasEmpty))
            {
                journal.ReplaceLater(key, value);
            }
        }

        if (failure is not null)
        {
            throw new IOException(failure);
        }

        state.SetJournalAside();
        state.FinishReplacement();
    }
}
