namespace Ccr.Artemis;

/// <summary>Makes the <see cref="IdentityTable"/> of a restart, when all files are in their places.</summary>
internal sealed class IdentityRestore(GroupFolder folder, CheckpointImage image, SegmentStore segments)
{
    private readonly IdentityTable _then = IdentityTable.Of(image, segments), _now = new();
    private readonly FileMetadata? _metadata = FileMetadata.Of(image, segments);

    /// <summary>The data directories come first, so that their file system keeps its device number.</summary>
    internal void Run(byte[] head, FileManifest? manifest, HeadEditor editor)
    {
        foreach (FileMetadata.Name name in FileMetadata.NamesOf(image).Concat(_metadata?.Names ?? [])
            .OrderBy(one => one.Kind != FileState.Folder))
        {
            Add(name.Key, name.Kind == FileState.Link ? FileState.Under(name.Path) : FileState.Behind(name.Path), true);
        }

        foreach (FileImage file in image.Files.Values.Where(
            one => one.IsOrdinary && one.Version.Flags.HasFlag(CaptureFlags.Unlinked)))
        {
            Add(file.Version.Key, FileState.Under(FileRestore.PathOf(file.Version, folder.Unlinked)), false);
        }

        foreach (PackedFile file in manifest?.Files ?? [])
        {
            string path = editor.PathOf(file.Stamp);
            Add(file.Stamp.Key, FileState.Behind(path), path == file.Path, file.BornNs);
        }

        foreach (SavedDescriptor open in ProcessResources.AllOf(head).SelectMany(one => one.Descriptors))
        {
            if (open is { IsOpenedByPath: true, IsDevice: false } && !SystemPaths.IsVirtual(open.Path))
            {
                Add(open.Stamp.Key, FileState.Behind(open.Path), true);
            }
        }

        _now.ResolveCollisions();
        _now.Write(folder.UndoLog.Identities);
    }

    private void Add(FileKey key, FileState? found, bool isInPlace, long? bornNs = null)
    {
        if (found is { } file)
        {
            // A file that the restart has left alone may have changed since, and must then say so.
            FileIdentity real = FileIdentity.Of(file);
            FileIdentity saved = _metadata is not null && _metadata.Files.TryGetValue(key, out FileMetadata.Entry one)
                ? new(key, one.WrittenNs == file.WrittenNs ? one.ChangedNs : real.ChangedNs, one.BornNs)
                : new(key, real.ChangedNs, bornNs ?? real.BornNs);
            _now.Add(real, _then.Shown(saved), isInPlace);
        }
    }
}
