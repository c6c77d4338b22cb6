namespace Ccr.Artemis;

/// <summary>
/// Describes what a checkpoint holds as a set of strings. One that no trial restore has seen calls for another. Data
/// files count by their directories, so that a database's next log file is nothing new.
/// </summary>
internal static class ResourceKinds
{
    private static readonly Section[] OptionalSections = [Section.Locks, Section.Watches, Section.Guards];

    internal static HashSet<string> Of(SegmentMetadata checkpoint)
    {
        List<ProcessResources> processes = ProcessResources.AllOf(checkpoint.Head);
        NamedResources named = new(processes);
        HashSet<string> kinds =
        [
            $"processes {Math.Min(processes.Count, 3)}",
            .. named.Parents.Select(path => "writes in " + path),
            .. checkpoint.Files.Where(file => !file.Flags.HasFlag(CaptureFlags.Unlinked))
                .Select(OfFile),
            .. named.Existing.Concat(named.Sockets).Concat(named.Fifos),
        ];
        foreach ((FileStamp stamp, UsedFile file) in named.Files)
        {
            kinds.Add(file.Use.HasFlag(FileUse.Executed) || stamp.Size > ManifestCapture.OpenBytesMax
                ? $"{file.Path} {stamp.Key.Inode}"
                : $"{(int)file.Use} in {SystemPaths.ParentOf(file.Path)}");
        }

        processes.ForEach(process => Add(kinds, process));
        return kinds;
    }

    internal static string OfFile(FileVersion file) => "writes in " + SystemPaths.ParentOf(file.Path);

    private static void Add(HashSet<string> kinds, ProcessResources process)
    {
        SlabView view = process.View;
        kinds.Add("limits " + Convert.ToHexString(process.Limits));
        kinds.Add($"threads {int.Log2(view[Section.Threads].Length)}");
        foreach (Section section in OptionalSections)
        {
            kinds.Add($"section {(int)section} {view[section].IsEmpty}");
        }

        foreach (ref readonly RegionBody region in view.Regions)
        {
            kinds.Add($"memory {(uint)region.Kind} {region.Protection} {region.Capture > 0}");
        }

        foreach (ref readonly CaptureBody capture in view.Captures)
        {
            kinds.Add($"file {(uint)capture.Flags}");
        }

        foreach (SavedDescriptor descriptor in process.Descriptors)
        {
            string kind = descriptor.Kind;
            _ = kinds.Add(kind) || kinds.Add("several " + kind);
        }
    }
}
