namespace Ccr.Artemis;

/// <summary>The state of an input at a checkpoint (jacket/save/inputs.h).</summary>
[Flags]
internal enum InputStates
{
    None = 0,

    /// <summary>It has no writer any more.</summary>
    Closed = 1,
    Unread = 2,
    Carried = 4,
}

/// <summary>One struct descriptor in the header of a process.</summary>
internal sealed class SavedDescriptor(ProcessResources process, int offset)
{
    private const uint OpenedByPath = 1, Inherited = 2, Pipe = 3, Listener = 10, Unconnected = 11, Pair = 12;
    private const uint LostSocket = 13;
    private const uint KindBits = 0xF000, Plain = 0x8000, CharacterDevice = 0x2000, Fifo = 0x1000, Socket = 0xC000;
    private const uint AccessBits = 3, WriteOnly = 1, Appends = 0x400, OnlyPath = 0x200000;
    private const uint Unix = 1, Internet = 2, Internet6 = 10, Datagram = 2;

    internal int Number => (int)this[LayoutField.Number];

    internal string Path => process.View.Text(this[LayoutField.Path]);

    /// <summary>Where the header has the offset of <see cref="Path"/>.</summary>
    internal int PathField => offset + process[LayoutField.Path];

    internal FileStamp Stamp => new(
        new FileKey((ulong)Wide(LayoutField.Device), (ulong)Wide(LayoutField.Inode)), Wide(LayoutField.Size),
        Wide(LayoutField.WrittenNs));

    /// <summary>A restart opens its path, and the program's checkpointed writes do not include it.</summary>
    internal bool IsOpenedByPath => this[LayoutField.Type] == OpenedByPath && this[LayoutField.Capture] == 0;

    internal bool IsReadOnlyFile =>
        IsOpenedByPath && (this[LayoutField.Mode] & KindBits) == Plain && (this[LayoutField.Flags] & OnlyPath) == 0;

    internal bool IsDevice => IsOpenedByPath && (this[LayoutField.Mode] & KindBits) == CharacterDevice;

    internal bool IsAppendedTo => this[LayoutField.Capture] != 0 && (this[LayoutField.Flags] & Appends) != 0;

    internal string? FifoPath => this[LayoutField.Type] == Pipe && Path is ['/', ..] path ? path : null;

    /// <summary>A connection by a Unix socket whose other end is outside the group, or closed.</summary>
    internal bool IsOutsideUnixStream => this[LayoutField.Type] == LostSocket && this[LayoutField.Domain] == Unix
        && this[LayoutField.SocketType] != Datagram;

    internal bool IsWritable => (this[LayoutField.Flags] & AccessBits) != 0;

    /// <summary>For a FIFO's reader: no writer has been there yet. False if the jacket does not tell.</summary>
    internal bool AwaitsWriter => process.MarksInputs && this[LayoutField.AwaitsWriter] != 0;

    /// <summary>For a pipe or socket that the group has inherited for reading: its number at the launch.</summary>
    internal int? InheritedInput => process.MarksInputs
        ? (this[LayoutField.Input] == 0 ? null : (int)this[LayoutField.Input] - 1)
        : (IsUnmarkedInput ? 0 : null);

    /// <summary>For an inherited input, and for a FIFO's reader. Null if the jacket does not tell.</summary>
    internal InputStates? Input => process.HasInputStates ? (InputStates)this[LayoutField.InputState] : null;

    /// <summary>Whether the checkpoint has the data that was waiting to be read.</summary>
    internal bool HasContent => this[LayoutField.UnreadBytes] > 0;

    /// <summary>Whether it is an end of a pipe through which the group itself can write.</summary>
    internal bool FeedsPipe => IsWritable && (this[LayoutField.Mode] & KindBits) == Fifo;

    /// <summary>The directory from which a Unix socket was bound to a relative name.</summary>
    internal string? BoundFrom =>
        this[LayoutField.BoundFrom] == 0 ? null : process.View.Text(this[LayoutField.BoundFrom]);

    /// <summary>The file that a restart binds a Unix socket to.</summary>
    internal string? SocketPath => IsBoundAgain && this[LayoutField.Domain] == Unix && Address is [_, _, not 0, ..]
        ? System.IO.Path.GetFullPath(
            FileNames.Read(Address[2..]).Split('\0')[0], BoundFrom ?? process.WorkingDirectory)
        : null;

    /// <summary>The same for descriptors that a restart recreates in the same way.</summary>
    internal string Kind =>
        $"{this[LayoutField.Type]} {this[LayoutField.Mode] & KindBits} {this[LayoutField.Flags] & AccessBits} "
        + $"{this[LayoutField.Domain]} {this[LayoutField.SocketType]} {this[LayoutField.Protocol]} "
        + $"{this[LayoutField.ReusePort]} {Address.Length > 2} {this[LayoutField.PeerLength] > 0} "
        + $"{this[LayoutField.UnreadBytes] > 0} {Convert.ToHexString(BoundAddress)}";

    /// <summary>With an earlier jacket, only its number tells a socket from an output stream.</summary>
    private bool IsUnmarkedInput =>
        this[LayoutField.Type] == Inherited && (this[LayoutField.Flags] & AccessBits) != WriteOnly
        && (this[LayoutField.Mode] & KindBits, Number) is (Fifo, _) or (Socket, 0);

    private bool IsBoundAgain => this[LayoutField.Type] is Listener or Unconnected
        || (this[LayoutField.Type] == Pair && this[LayoutField.SocketType] == Datagram);

    private ReadOnlySpan<byte> Address =>
        process.Head.AsSpan(offset + process[LayoutField.Address], (int)this[LayoutField.AddressLength]);

    /// <summary>Only a listener's port counts: the others are usually ephemeral.</summary>
    private ReadOnlySpan<byte> BoundAddress =>
        IsBoundAgain && this[LayoutField.Domain] is Internet or Internet6 && Address.Length > 4
            ? Address[(this[LayoutField.Type] == Listener ? 2 : 4)..]
            : [];

    private uint this[LayoutField field] => BitConverter.ToUInt32(process.Head, offset + process[field]);

    private long Wide(LayoutField field) => BitConverter.ToInt64(process.Head, offset + process[field]);
}
