using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>The entries of the table that jacket/save/layout.c writes: sizes of structures, and offsets.</summary>
internal enum LayoutField
{
    Version,
    Cwd,
    Limits,
    WatchBytes,
    WatchPath,
    DescriptorBytes,
    Device,
    Inode,
    Number,
    Size,
    WrittenNs,
    Type,
    Flags,
    Path,
    Capture,
    Mode,
    Domain,
    SocketType,
    Protocol,
    ReusePort,
    Address,
    AddressLength,
    PeerLength,
    BoundFrom,
    UnreadBytes,

    /// <summary>Absent in release 0.4.0 and earlier.</summary>
    AttributesVersion,

    /// <summary>Absent in release 0.5.0 and earlier.</summary>
    Input,
    AwaitsWriter,

    /// <summary>Absent in release 0.6.0 and earlier.</summary>
    InputState,

    /// <summary>Absent in release 0.7.0 and earlier.</summary>
    HostName,
    HashVersion,
}

/// <summary>Identifies a file's content on the machine that took a checkpoint.</summary>
internal sealed record FileStamp(FileKey Key, long Size, long WrittenNs)
{
    internal static FileStamp Of(in RegionBody region) =>
        new(new FileKey(region.Device, region.Inode), (long)region.FileSize, region.FileMtimeNs);

    internal static FileStamp Of(FileState state) => new(state.Key, state.Size, state.WrittenNs);
}

/// <summary>
/// Reads what one process holds from the jacket's own sections of its header. The header says where the fields are, so
/// the jacket's structures may change between releases.
/// </summary>
internal sealed class ProcessResources
{
    private const int LayoutVersion = 1;
    private const int LimitsBytes = 16 * 16;

    private readonly ushort[] _layout;

    private ProcessResources(byte[] head, ushort[] layout)
    {
        (Head, _layout) = (head, layout);
        SectionEntry section = View.Head.Sections[(int)Section.Descriptors];
        Descriptors = new SavedDescriptor[(int)section.Length / this[LayoutField.DescriptorBytes]];
        for (int i = 0; i < Descriptors.Length; i++)
        {
            Descriptors[i] = new SavedDescriptor(this, (int)section.Offset + (i * this[LayoutField.DescriptorBytes]));
        }
    }

    internal byte[] Head { get; }

    internal SlabView View => new(Head);

    internal SavedDescriptor[] Descriptors { get; }

    internal string WorkingDirectory => TextAt(View[Section.Process], this[LayoutField.Cwd]);

    /// <summary>Empty for process 1, and if the jacket does not tell.</summary>
    internal string HostName =>
        _layout.Length > (int)LayoutField.HostName ? TextAt(View[Section.Process], this[LayoutField.HostName]) : "";

    internal ReadOnlySpan<byte> Limits => View[Section.Process].Slice(this[LayoutField.Limits], LimitsBytes);

    /// <summary>Whether its jacket restores droppable memory as droppable and empty.</summary>
    internal bool HasAllAttributes => _layout.Length > (int)LayoutField.AttributesVersion;

    /// <summary>Whether its jacket marks the input that the group has inherited.</summary>
    internal bool MarksInputs => _layout.Length > (int)LayoutField.AwaitsWriter;

    /// <summary>Whether its jacket can verify pages while it loads them.</summary>
    internal bool VerifiesPages => _layout.Length > (int)LayoutField.HashVersion;

    internal bool HasInputStates => _layout.Length > (int)LayoutField.InputState;

    internal int this[LayoutField field] => _layout[(int)field];

    /// <summary>Null for a jacket of release 0.2.0 or earlier.</summary>
    internal static ProcessResources? Of(byte[] head)
    {
        ReadOnlySpan<ushort> layout = MemoryMarshal.Cast<byte, ushort>(new SlabView(head)[Section.Sources]);
        return layout.Length > (int)LayoutField.UnreadBytes && layout[0] == LayoutVersion
            ? new ProcessResources(head, layout.ToArray())
            : null;
    }

    /// <summary>All processes of a checkpoint's header. Empty for a jacket of release 0.2.0 or earlier.</summary>
    internal static List<ProcessResources> AllOf(byte[] head) => new SlabView(head).IsGroup
        ? AllOf(GroupHead.Read(new SlabView(head)))
        : Of(head) is { } alone ? [alone] : [];

    internal static List<ProcessResources> AllOf(IEnumerable<MemberHead> members) =>
        [.. members.Select(member => Of(member.Head)).OfType<ProcessResources>()];

    /// <summary>The executable and its arguments, without the program's name. Empty for process 1.</summary>
    internal string[] Command()
    {
        ReadOnlySpan<byte> start = View[Section.Start];
        if (start.IsEmpty)
        {
            return [];
        }

        StartHead head = MemoryMarshal.Read<StartHead>(start);
        string[] words = FileNames.Read(start.Slice(
            Marshal.SizeOf<StartHead>(), (int)(head.ExeLength + head.CwdLength + head.ArgumentsLength))).Split('\0');
        return [words[0], .. words.Skip(3)];
    }

    /// <summary>The paths that inotify watches. An open file is left out: it may have no name.</summary>
    internal List<string> Watched()
    {
        List<string> paths = [];
        ReadOnlySpan<byte> watches = View[Section.Watches];
        for (int at = this[LayoutField.WatchPath]; at < watches.Length; at += this[LayoutField.WatchBytes])
        {
            if (BitConverter.ToUInt32(watches[at..]) != 0)
            {
                paths.Add(TextAt(watches, at));
            }
        }

        return paths.Count == 0 ? paths : [.. paths.Except(Descriptors.Select(one => one.Path))];
    }

    private string TextAt(ReadOnlySpan<byte> section, int at) => View.Text(BitConverter.ToUInt32(section[at..]));
}
