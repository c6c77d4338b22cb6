using Ccr.Artemis.Storage;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>Provides the directories and files of a <see cref="FileManifest"/> for a restart.</summary>
internal static class ManifestRestore
{
    /// <summary>The directories in --files come with the checkpoint, and so do those above them.</summary>
    internal static string[] MissingInstallation(FileManifest manifest, IReadOnlyList<string> files) =>
    [
        .. manifest.Installation.Where(path => FileState.Behind(path) is not { IsFolder: true }
            && !files.Any(kept => SystemPaths.IsIn(path, kept) || SystemPaths.IsIn(kept, path))),
    ];

    /// <exception cref="IOException">One cannot be created.</exception>
    internal static void MakeDirectories(FileManifest manifest, IReadOnlyList<string> files, ILogger notices)
    {
        foreach (string path in MissingInstallation(manifest, files))
        {
            notices.Tell(
                $"The installation directory '{path}' is missing. The program cannot load more files from it.");
        }

        foreach ((string path, int rights) in manifest.Directories)
        {
            NamedFiles.MakeFolders(path, rights);
        }
    }

    /// <summary>Call it when the files that the program has changed are restored.</summary>
    internal static void ProvideFiles(FileManifest manifest, FileCopies copies, HeadEditor editor, ILogger notices)
    {
        List<string> copied = [];
        copies.KeepOnly(manifest);
        foreach (PackedFile file in manifest.Files)
        {
            copies.RecreateIfTemporary(file);
            string path = copies.Provide(file);
            editor.Redirect(file.Stamp, path);
            if (path != file.Path)
            {
                copied.Add(file.Path);
            }
        }

        if (copied.Count > 0)
        {
            notices.Tell(
                $"'{copied[0]}'{(copied.Count > 1 ? $" and {copied.Count - 1} more are" : " is")} missing or different "
                + "here. The program continues with the content in its checkpoint.");
        }
    }
}
