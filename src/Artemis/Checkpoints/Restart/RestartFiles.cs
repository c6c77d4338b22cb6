using Ccr.Artemis.Storage;
using Ccr.Artemis.Storage.Files;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>The step of a <see cref="ProgramRestart"/> that restores the files which the program has changed.</summary>
internal sealed class RestartFiles(
    CheckpointServerOptions options, GroupStore store, RestartLosses losses, ILogger notices, StandbyFiles? standby)
{
    private const int ToldMax = 5;

    /// <summary>The files that come from standby copies, for <see cref="RestoredFiles"/>.</summary>
    internal List<(FileImage File, FileState State)> Restored { get; } = [];

    /// <summary>First names and files that were closed, then those that the checkpoint holds.</summary>
    internal Dictionary<int, string> Run(CheckpointImage whole, byte[] head, FileManifest? manifest)
    {
        long sinceNs = UndoFromNs(whole.Number);
        DisplacedFiles displaced = new(options.Folder.Undone);
        FileChangeUndo undo = new(options.Folder.UndoLog, sinceNs, displaced, notices);
        undo.PutBack();

        List<ProcessResources> processes = ProcessResources.AllOf(head);
        OutsideRestore outside = new(options.Folder, OutsideList.Of(whole, store.Segments));
        FileMetadata? metadata = FileMetadata.Of(whole, store.Segments);
        HashSet<string> skipped = outside.Prepare(
            FileMetadata.NamesOf(whole).Concat(metadata?.Names ?? []),
            [.. new NamedResources(processes).Files.Values.Select(one => one.Path)], displaced, notices);
        CheckpointImage image = Without(whole, skipped);
        losses.CheckRestored(
            undo.Failed.Where(path => !IsReplaced(path, image, metadata)).Concat(outside.HasMoved ? skipped : []));
        DirectoryCapture.MoveOthers(Captured(whole, metadata), options.Folder.GroupRoot, image, displaced, metadata);
        DirectoryStructure.Make(image, displaced);
        KeepAppended(image, processes, outside, displaced);
        TellDisplaced(whole.Number, displaced, outside.HasMoved);
        if (manifest is not null)
        {
            ManifestRestore.MakeDirectories(manifest, options.Settings.Files, notices);
        }

        Dictionary<int, string> files = FileRestore.All(
            image, store.Segments, options.Folder.Unlinked,
            [.. new SlabView(head).Captures.ToArray().Select(capture => capture.MtimeNs)],
            path => !options.Settings.Files.Any(root => SystemPaths.IsIn(path, root)), standby);
        if (metadata is not null)
        {
            // A directory that the image no longer has is reserved here.
            HashSet<string> restored = [.. FileMetadata.NamesOf(image).Select(one => one.Path)];
            metadata.Names.RemoveAll(one => skipped.Contains(one.Path)
                || !(outside.Has(one.Path) || restored.Contains(SystemPaths.ParentOf(one.Path))));
            MetadataRestore.MakeNames(image, metadata, displaced);
            MetadataRestore.SetAttributes(image, metadata, notices);
        }

        DirectoryStructure.GiveRights(image);
        options.Folder.UndoLog.ForgetSince(sinceNs);
        outside.Finish();
        foreach (FileImage file in image.Files.Values)
        {
            if (standby?.HasPlaced(file) == true
                && FileState.Under(file.Version.Path) is { IsPlain: true } state && state.Size == file.Version.Size)
            {
                Restored.Add((file, state));
            }
        }

        return files;
    }

    /// <summary>Whether the checkpoint itself restores a path, whatever the undo log has made of it.</summary>
    private bool IsReplaced(string path, CheckpointImage image, FileMetadata? metadata) =>
        Captured(image, metadata).Any(root => SystemPaths.IsIn(path, root))
        || image.Files.Values.Any(one => one.IsOrdinary && one.Version.Path == path);

    /// <summary>A copy of the list of files. The next checkpoint builds on the whole image.</summary>
    private static CheckpointImage Without(CheckpointImage whole, HashSet<string> paths)
    {
        CheckpointImage image = new();
        foreach ((FileKey key, FileImage file) in whole.Files)
        {
            if (file.Version.Capture > 0 || !paths.Contains(file.Version.Name))
            {
                image.Files[key] = file;
            }
        }

        return image;
    }

    /// <summary>
    /// The part of --files that the checkpoint has. A directory that was added since then must keep its files.
    /// </summary>
    private string[] Captured(CheckpointImage image, FileMetadata? metadata)
    {
        string[] now = [.. options.Settings.Files.Select(Path.TrimEndingDirectorySeparator)];
        string[] then = [.. metadata?.Directories?.Select(Path.TrimEndingDirectorySeparator) ?? now.Where(IsStored)];
        return [.. now.Where(one => IsBelow(one, then)).Union(then.Where(one => IsBelow(one, now)))];

        static bool IsBelow(string path, string[] roots) => roots.Any(root => SystemPaths.IsIn(path, root));

        // The first release stored no directories, only the files in them.
        bool IsStored(string root) => image.Files.Values.Any(one => one.IsShape)
            ? image.Files.Values.Any(one => one.IsShape && one.Version.Path == root)
            : image.Files.Values.Any(
                one => one is { IsOrdinary: true, Version.Capture: 0 } && SystemPaths.IsIn(one.Version.Path, root));
    }

    /// <summary>The time from which the undo log is applied.</summary>
    private long UndoFromNs(long number)
    {
        UndoLog before = options.Folder.UndoLog;
        long sinceNs = before.BranchOf(number)?.AtNs ?? store.Segments.Of(number)!.ProgramTimeNs;
        if (store.Read(state => state.Checkpoints.Any(
            c => c.Number > number && c.Status == CheckpointStatus.Committed)))
        {
            before.LeaveBehind(number, store.Read(state => state.LastNumber), sinceNs);
        }

        return sinceNs;
    }

    /// <summary>Other programs may append to the same log. An old jacket does not say which files are logs.</summary>
    private void KeepAppended(
        CheckpointImage image, List<ProcessResources> processes, OutsideRestore outside, DisplacedFiles displaced)
    {
        HashSet<FileKey> logs = [.. processes.SelectMany(one => one.Descriptors).Where(one => one.IsAppendedTo)
            .Select(one => one.Stamp.Key)];
        foreach (FileImage file in image.Files.Values.Where(
            file => file.IsOrdinary && !file.Version.Flags.HasFlag(CaptureFlags.Unlinked)))
        {
            if (logs.Contains(file.Version.Key) || outside.Has(file.Version.Path))
            {
                displaced.KeepEnd(
                    file.Version.Path, standby?.FirstDifference(file) ?? FileRestore.FirstDifference(file));
            }
            else if (processes.Count == 0 || file.Version.Capture == 0)
            {
                displaced.KeepEnd(file.Version.Path, file.Version.Size);
            }
        }
    }

    /// <summary>After a move, they are usually what an earlier stay of the program has left here.</summary>
    private void TellDisplaced(long number, DisplacedFiles displaced, bool hasMoved)
    {
        if (!hasMoved)
        {
            TellMoved(number, displaced.Moved);
            TellCut(number, displaced.Cut);
        }
        else if (displaced.Moved.Concat(displaced.Cut).Select(one => one.From).ToArray() is [_, ..] paths)
        {
            notices.Tell(
                $"This machine's copies of {UncoveredPaths.Quoted(paths)} differed from checkpoint {number}. What "
                + $"was replaced is in '{options.Folder.Undone}'.");
        }
    }

    private void TellCut(long number, List<(string From, string To)> cut)
    {
        if (cut is [var (from, to), ..])
        {
            notices.Tell(
                $"What was appended to '{from}' after checkpoint {number} was moved to '{to}'."
                + (cut.Count > 1 ? $" The ends of {cut.Count - 1} more files are beside it." : ""));
        }
    }

    private void TellMoved(long number, List<(string From, string To)> moved)
    {
        foreach ((string from, string to) in moved.Take(ToldMax))
        {
            notices.Tell($"'{from}' was created after checkpoint {number}, and was moved to '{to}'.");
        }

        if (moved.Count > ToldMax)
        {
            notices.Tell($"{moved.Count - ToldMax} more files were moved to '{options.Folder.Undone}'.");
        }
    }
}
