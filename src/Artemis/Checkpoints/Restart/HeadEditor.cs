using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>Changes the header of each process for its plan, so that it opens its files where they are now.</summary>
/// <param name="isTrial">Whether the process must stop before the program's own code.</param>
internal sealed class HeadEditor(bool isTrial)
{
    private const PrepareFlags PlanTrial = (PrepareFlags)0x100, PlanWaits = (PrepareFlags)0x200;
    private const PrepareFlags PlanVerifies = (PrepareFlags)0x400;

    private static readonly string[] SandboxDevices =
        ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom"];

    private readonly Dictionary<FileStamp, Target> _targets = [];

    /// <summary>Whether a single process runs only when the participants know that it is restored.</summary>
    internal bool Waits { get; init; }

    /// <summary>Whether each process verifies its pages while it loads them.</summary>
    internal bool Verifies { get; init; }

    /// <summary>Whether the plan of an edited header needs the hashes of its pages.</summary>
    internal static bool NeedsHashes(SlabView edited) => edited.Head.Flags.HasFlag(PlanVerifies);

    /// <summary>Names the path of a file. The jacket compares that file's size and time when it maps it.</summary>
    /// <param name="file">What the checkpoint calls it.</param>
    /// <param name="path">What the process opens.</param>
    /// <param name="root">Where this process sees the root directory of that one.</param>
    internal void Redirect(FileStamp file, string path, string root = "") => _targets[file] = new Target(
        path, FileState.Behind(root + path) ?? throw new IOException($"'{path}' no longer exists."));

    internal string PathOf(FileStamp file) => _targets[file].Path;

    internal byte[] Edit(byte[] original)
    {
        if (ProcessResources.Of(original) is not { } process)
        {
            return isTrial ? throw new InvalidDataException("A process has an old jacket.") : original;
        }

        byte[] bytes = [.. original];
        SlabHead head = process.View.Head;
        MemoryStream strings = new();
        strings.Write(process.View[Section.Strings]);
        SectionEntry regions = head.Sections[(int)Section.Regions];
        foreach (ref RegionBody region in
            MemoryMarshal.Cast<byte, RegionBody>(bytes.AsSpan((int)regions.Offset, (int)regions.Length)))
        {
            if (NamedResources.IsOfFile(region) && _targets.GetValueOrDefault(FileStamp.Of(region)) is { } target)
            {
                region.Path = GroupHead.AddString(strings, target.Path);
                (region.FileSize, region.FileMtimeNs) = ((ulong)target.State.Size, target.State.WrittenNs);
            }
        }

        foreach (SavedDescriptor descriptor in process.Descriptors)
        {
            if (PathOf(descriptor) is { } path)
            {
                MemoryMarshal.Write(bytes.AsSpan(descriptor.PathField), GroupHead.AddString(strings, path));
            }
        }

        head.Sections[(int)Section.Strings] = new() { Offset = (ulong)bytes.Length, Length = (ulong)strings.Length };
        head.HeadLength = (ulong)(bytes.Length + strings.Length);
        head.Flags |= isTrial ? PlanTrial : Waits ? PlanWaits : PrepareFlags.None;
        head.Flags |= Verifies ? PlanVerifies : PrepareFlags.None;
        MemoryMarshal.Write(bytes, head);
        return [.. bytes, .. strings.ToArray()];
    }

    /// <summary>In a trial restore, a terminal of the sandbox stands in for those outside.</summary>
    private string? PathOf(SavedDescriptor descriptor) =>
        descriptor.IsReadOnlyFile ? _targets.GetValueOrDefault(descriptor.Stamp)?.Path
        : isTrial && descriptor.IsDevice && !SandboxDevices.Contains(descriptor.Path) ? "/dev/ptmx"
        : null;

    private sealed record Target(string Path, FileState State);
}
