namespace Ccr.Artemis;

/// <summary>A file that the program has mapped or open, and does not write.</summary>
internal sealed class UsedFile(string path)
{
    internal string Path => path;

    internal FileUse Use { get; set; }

    /// <summary>A descriptor that is open on it, or -1.</summary>
    internal int Descriptor { get; set; } = -1;
}

/// <summary>Everything that the processes of a checkpoint name by a path, sorted by what a restart needs.</summary>
internal sealed class NamedResources
{
    internal NamedResources(IEnumerable<ProcessResources> processes)
    {
        foreach (ProcessResources process in processes)
        {
            AddMappings(process.View);
            Array.ForEach(process.Descriptors, Add);
            Existing.Add(process.WorkingDirectory);
            Existing.UnionWith(process.Watched());
        }

        Existing.RemoveWhere(path => !path.StartsWith('/') || SystemPaths.IsVirtual(path));
    }

    internal OrderedDictionary<FileStamp, UsedFile> Files { get; } = [];

    /// <summary>Working directories, and what is watched or open without its content.</summary>
    internal HashSet<string> Existing { get; } = [];

    internal HashSet<string> Sockets { get; } = [];

    internal HashSet<string> Fifos { get; } = [];

    /// <summary>The directories of sockets, FIFOs, and the files that the program writes.</summary>
    internal HashSet<string> Parents { get; } = [];

    /// <summary>True if a restart maps it from a file that the program does not write.</summary>
    internal static bool IsOfFile(in RegionBody region) =>
        region is { Capture: 0, Inode: not 0 } && (region.Kind & (RegionKind.Anonymous | RegionKind.Jacket)) == 0;

    private void AddMappings(SlabView view)
    {
        foreach (ref readonly RegionBody region in view.Regions)
        {
            if (IsOfFile(region))
            {
                FileStamp stamp = FileStamp.Of(region);
                UsedFile file = Files.GetValueOrDefault(stamp) ?? Add(stamp, view.Text(region.Path));
                file.Use |= ((region.Kind & RegionKind.Shared) != 0 ? FileUse.MappedShared : FileUse.MappedPrivate)
                    | (region.IsExecutable ? FileUse.Executed : FileUse.None);
            }
        }

        foreach (ref readonly CaptureBody capture in view.Captures)
        {
            if (capture.Path != 0 && (capture.Flags & CaptureFlags.Unlinked) == 0)
            {
                Parents.Add(SystemPaths.ParentOf(view.Text(capture.Path)));
            }
        }
    }

    private void Add(SavedDescriptor descriptor)
    {
        if (descriptor.IsReadOnlyFile)
        {
            UsedFile file = Files.GetValueOrDefault(descriptor.Stamp) ?? Add(descriptor.Stamp, descriptor.Path);
            (file.Use, file.Descriptor) = (file.Use | FileUse.Open, descriptor.Number);
        }
        else if (descriptor is { IsOpenedByPath: true, IsDevice: false })
        {
            Existing.Add(descriptor.Path);
        }
        else if (descriptor.FifoPath is { } fifo)
        {
            Fifos.Add(fifo);
            Parents.Add(SystemPaths.ParentOf(fifo));
        }
        else if (descriptor.SocketPath is { } socket)
        {
            Sockets.Add(socket);
            Parents.UnionWith([SystemPaths.ParentOf(socket), descriptor.BoundFrom ?? "/"]);
        }
    }

    private UsedFile Add(FileStamp stamp, string path)
    {
        UsedFile file = new(path);
        if (path.StartsWith('/') && !SystemPaths.IsVirtual(path))
        {
            Files.Add(stamp, file);
        }

        return file;
    }
}
