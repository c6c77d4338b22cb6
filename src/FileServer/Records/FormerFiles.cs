using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Records;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Service;
using Microsoft.Extensions.Logging;

namespace Ccr.FileServer.Records;

/// <summary>
/// Releases up to 0.7.0 kept large images, damage and marks of lost records only as files of the state directory. A
/// start gives each its record in the journal.
/// </summary>
internal static class FormerFiles
{
    private const string OutcomePrefix = "outcome-", DamagedPrefix = "damaged-";

    /// <summary>It may be repeated after a crash.</summary>
    internal static async Task AdoptAsync(StateFolder state, Journal journal, bool isFormer, ILogger logger)
    {
        List<string> unreadable = [.. state.NamesWith(DamagedPrefix)];
        foreach (string name in state.NamesWith(StateFolder.ImagePrefix))
        {
            string digest = name[StateFolder.ImagePrefix.Length..];
            byte[] head = state.ReadHead(name);
            if (RedoCodec.ReadHead(head) is not { } image)
            {
                unreadable.AddRange(isFormer && head.Length > 0 && journal[digest].IsEmpty ? [name] : []);
            }
            else if (image.Format < RedoCodec.Format && journal[digest].IsEmpty)
            {
                await journal.ReplaceAsync(digest, RedoCodec.WritePointer(image), isAlone: true).ConfigureAwait(true);
            }
        }

        if (journal[SalvageRecord.Key].IsEmpty && (unreadable.Count > 0 || state.DamagedJournals() is not []))
        {
            await journal.ReplaceAsync(SalvageRecord.Key, SalvageRecord.OfUnknownLoss.ToBytes(), isAlone: true)
                .ConfigureAwait(true);
        }

        foreach (string name in unreadable)
        {
            logger.FilesWarning($"'{name}' is not a complete redo image. A commit of its branch is a hazard.");
            state.Rename(name, StateFolder.KeptPrefix + name[(name.IndexOf('-', StringComparison.Ordinal) + 1)..]);
        }

        foreach (string name in state.NamesWith(OutcomePrefix))
        {
            // An outcome that was never flushed is dropped, because its image still stands beside it.
            if (RedoCodec.ReadOutcome(state.ReadSmall(name)) is { } outcome)
            {
                await AdoptAsync(state, journal, outcome).ConfigureAwait(true);
            }

            state.Remove(name);
        }
    }

    private static Task<long> AdoptAsync(StateFolder state, Journal journal, KeptOutcome outcome)
    {
        string digest = StateFolder.Digest(outcome.Key);
        if (outcome.Outcome != DoneOutcome.Committed && RedoCodec.ReadHead(journal[digest]) is { } image)
        {
            state.Keep(outcome.Key, image.IsPointer ? [] : [journal[digest]]);
        }

        return journal.ReplaceAsync(digest, RedoCodec.WriteOutcome(outcome), isAlone: true);
    }
}
