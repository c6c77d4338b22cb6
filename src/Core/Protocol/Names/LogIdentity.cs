namespace Ccr.Protocol.Names;

/// <summary>The random 128 bits that an atomic-transaction log got when it was made.</summary>
public readonly record struct LogIdentity(UInt128 Value)
{
    /// <summary>Octets on the wire and in the log.</summary>
    internal const int Octets = 16;

    // Code that uses a field of UInt128 cannot be precompiled (ReadyToRun), because its alignment may change.
    private readonly ulong _upper = (ulong)(Value >> 64), _lower = (ulong)Value;

    /// <summary>The bits as a number.</summary>
    public UInt128 Value
    {
        get => new(_upper, _lower);
        init => (_upper, _lower) = ((ulong)(value >> 64), (ulong)value);
    }

    /// <summary>FNV-1a, 64 bits, of the 16 octets, its upper 16 bits folded into the lower 48.</summary>
    internal ulong Hash
    {
        get
        {
            Span<byte> octets = stackalloc byte[Octets];
            Write(octets);
            ulong hash = StableHash.Of64(octets);
            return (hash >> 48) ^ (hash & ((1UL << 48) - 1));
        }
    }

    /// <summary>Reads 16 octets, big-endian.</summary>
    internal static LogIdentity Read(ReadOnlySpan<byte> octets) =>
        new(System.Buffers.Binary.BinaryPrimitives.ReadUInt128BigEndian(octets));

    /// <summary>Writes 16 octets, big-endian.</summary>
    internal void Write(Span<byte> octets) =>
        System.Buffers.Binary.BinaryPrimitives.WriteUInt128BigEndian(octets, Value);

    /// <summary>32 hexadecimal digits.</summary>
    public override string ToString() => Value.ToString("x32", null);
}

/// <summary>One start of a log, and how far the log had come when this was said (SEM-6).</summary>
/// <param name="Mark">Drawn at random when the log was started.</param>
/// <param name="Position">The last record that was forced.</param>
public readonly record struct LogStart(ulong Mark, long Position);

/// <summary>The identity of a running manager.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Log">The identity of its log.</param>
/// <param name="Epoch">The number of starts of that log, beginning with 1.</param>
public sealed record ManagerIdentity(NodeName Node, LogIdentity Log, uint Epoch)
{
    /// <summary>
    /// Distinguishes this start from that of a copy of the log with the same epoch. It is null if it came from an
    /// earlier release. Equality ignores it.
    /// </summary>
    public LogStart? Start { get; init; }

    /// <summary>Compares the node, the log and the epoch.</summary>
    public bool Equals(ManagerIdentity? other) =>
        other is not null && Node == other.Node && Log == other.Log && Epoch == other.Epoch;

    /// <inheritdoc/>
    public override int GetHashCode() => (int)(uint)Log.Value ^ (int)Epoch;

    /// <summary>"tokyo (log 1f2e..., epoch 3)".</summary>
    public override string ToString() => $"{Node} (log {Log.ToString()[..8]}, epoch {Epoch})";
}
