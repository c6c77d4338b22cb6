using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Store;

namespace Ccr.FileServer.Service;

/// <summary>Applies a kept image as a new one-phase branch, with the locks and the recovery of any other.</summary>
internal sealed class KeptRepair(FileStore store, string rootPath, string statePath)
{
    /// <summary>Applies all of the image or nothing, and then removes it.</summary>
    /// <param name="file">The kept image.</param>
    /// <param name="overwrites">True: also files that have been changed since.</param>
    /// <exception cref="IOException">Nothing was done, or the result is unknown. The message says why.</exception>
    internal async Task ApplyAsync(string file, bool overwrites)
    {
        RedoImage image = RedoCodec.ReadImage(await File.ReadAllBytesAsync(file).ConfigureAwait(false))
            ?? throw new IOException($"'{file}' is damaged. Repeat its changes from the other participants.");
        if (image.HasMoves)
        {
            throw new IOException($"'{file}' moves files, and lacks their content. Repeat its changes by hand.");
        }

        BranchKey key = image.Key with
        {
            Branch = new BranchId(AeTitle.Of(image.Promised.Node), Suffix.OfCounter(0, (ulong)store.Incarnation)),
        };
        Require(store.Begin(key.Action, key.Branch).Refusal);
        Dictionary<string, bool> exists = [];
        foreach (RedoEntry entry in image.Entries)
        {
            FilesReply locked = await AskAsync(key, entry, new ReadFile(true, 0, 0)).ConfigureAwait(false);
            exists[entry.Path.Text] = locked.Exists;
        }

        if (!overwrites && KeptImage.ReadAll(rootPath, statePath).Single(one => one.File == file).Changes
            .FirstOrDefault(one => one.Now == KeptChange.Changed) is { } changed)
        {
            throw new IOException(
                $"Nothing was done: '{changed.Path}' has been changed since. With --overwrite, that change is lost "
                + "wherever the image writes.");
        }

        foreach (RedoEntry entry in image.Entries)
        {
            foreach (FileOperation operation in OperationsOf(entry, exists[entry.Path.Text]))
            {
                await AskAsync(key, entry, operation).ConfigureAwait(false);
            }
        }

        BranchAnswer answer = await store.CommitOnePhaseAsync(key.Action, key.Branch, image.Promised)
            .ConfigureAwait(false);
        if (answer != BranchAnswer.Committed)
        {
            throw new IOException($"The image could not be applied. {answer.Refusal?.Text ?? answer.Text}");
        }

        await store.ForgetBranchAsync(key.Action, key.Branch).ConfigureAwait(false);
        DurableFile.Delete(file);
    }

    private static IEnumerable<FileOperation> OperationsOf(RedoEntry entry, bool exists) =>
        entry.Kind == RedoKind.Delete ? (exists ? [new DeleteFile()] : [])
        : KeptImage.IsReplacement(entry) ? [new ReplaceFile(entry.Ranges[0].Content)]
        : entry.Ranges.Select(FileOperation (range) => new WriteFile(range.Offset, range.Content));

    private static void Require(Refusal? refusal)
    {
        if (refusal is not null)
        {
            throw new IOException($"Nothing was done: {refusal.Text}");
        }
    }

    private async Task<FilesReply> AskAsync(BranchKey key, RedoEntry entry, FileOperation operation)
    {
        FilesMessage answer = await store.ServeAsync(
            new FilesRequest(0, key.Action, store.Incarnation, entry.Path.Text, operation) { Following = 0 })
            .ConfigureAwait(false);
        Require((answer as FilesRefused)?.Refusal);
        return (FilesReply)answer;
    }
}
