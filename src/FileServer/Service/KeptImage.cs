using Ccr.Protocol.Names;
using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Records;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.FileServer.Service;

/// <summary>What a kept image would do to one file, and how that file is now.</summary>
/// <param name="Path">The file.</param>
/// <param name="Change">"write", "replace", "create", "delete", or "move from PATH".</param>
/// <param name="Ranges">The bytes that it writes.</param>
/// <param name="Now">"unapplied", "applied", or "changed" for any other content.</param>
internal sealed record KeptChange(
    string Path, string Change, IReadOnlyList<(long Offset, int Length)> Ranges, string Now)
{
    internal const string Unapplied = "unapplied", Applied = "applied", Changed = "changed";
}

/// <summary>The changes of a damaged branch that may be missing, as a file of the state directory has them.</summary>
/// <param name="File">That file.</param>
/// <param name="Action">The transaction. Null if even the image's header is damaged.</param>
/// <param name="IsWhole">False if the image is damaged, and cannot be applied.</param>
/// <param name="Changes">One for each file.</param>
internal sealed record KeptImage(string File, AtomicActionId? Action, bool IsWhole, IReadOnlyList<KeptChange> Changes)
{
    /// <summary>Reads all kept images. It takes no lock and changes nothing, so the Server may run.</summary>
    internal static List<KeptImage> ReadAll(string rootPath, string statePath)
    {
        if (!Directory.Exists(statePath))
        {
            return [];
        }

        using RootFolder root = new(rootPath);
        return [.. Directory.GetFiles(statePath, StateFolder.KeptPrefix + "*").Order(StringComparer.Ordinal)
            .Select(file => Read(root, file))];
    }

    /// <summary>True if the entry has all of the file's new content.</summary>
    internal static bool IsReplacement(RedoEntry entry) =>
        entry.Ranges is [{ Offset: 0 } only] && only.Length == entry.Length;

    private static KeptImage Read(RootFolder root, string file)
    {
        byte[] octets = System.IO.File.ReadAllBytes(file);
        RedoImage? whole = RedoCodec.ReadImage(octets), image = whole ?? RedoCodec.ReadHead(octets);
        return new KeptImage(file, image?.Key.Action, whole is not null, [.. (image?.Entries ?? []).Select(
            entry => new KeptChange(
                entry.Path.Text, ChangeOf(entry),
                [.. entry.Ranges.Where(range => range.Length > 0).Select(range => (range.Offset, range.Length))],
                StateOf(root, image!, entry, whole is not null)))]);
    }

    private static string ChangeOf(RedoEntry entry) => entry switch
    {
        { From: { } from } => $"move from {from}",
        { Kind: RedoKind.Create } => "create",
        { Kind: RedoKind.Delete } => "delete",
        _ => IsReplacement(entry) ? "replace" : "write",
    };

    /// <summary>Without the new content, only the base can be recognized.</summary>
    private static string StateOf(RootFolder root, RedoImage image, RedoEntry entry, bool isWhole)
    {
        try
        {
            using SafeFileHandle? file = root.Open(entry.Path)?.File;
            LockedFile found = new(entry.Path) { File = file };
            return new BaseCheck(root, image, entry, found, isWhole ? long.MaxValue : long.MinValue).Run().State switch
            {
                BaseState.Unapplied => KeptChange.Unapplied,
                BaseState.Applied => KeptChange.Applied,
                _ => KeptChange.Changed,
            };
        }
        catch (StoreRefusedException)
        {
            return KeptChange.Changed;
        }
    }
}
