using System.Buffers.Binary;
using System.Security.Cryptography;
using Ccr.AtomicActionLog.Storage;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActionLog;

/// <summary>How to open an atomic-action log.</summary>
internal sealed class LogOptions
{
    /// <summary>The least that <see cref="LimitBytes"/> may be: 16 MiB.</summary>
    public const long LimitBytesMin = 16L << 20;

    /// <summary>The log's directory; it is made when there is none.</summary>
    public required string Directory { get; init; }

    /// <summary>The node whose log this is.</summary>
    public required NodeName Node { get; init; }

    /// <summary>How large the log may grow on the disk (SEM-19); 256 MiB.</summary>
    public long LimitBytes { get; init; } = 256L << 20;

    /// <summary>Accept a directory in memory, where nothing survives the machine: for tests and benchmarks.</summary>
    public bool AllowVolatileDirectory { get; init; }

    /// <summary>
    /// The epoch with which a log begins that is made; 1. Identifiers of actions hold it, so where the node had a log
    /// before, it is one that no start of that log had.
    /// </summary>
    public uint FirstEpoch { get; init; } = 1;

    /// <summary>The clock, for the times in the log's high-water mark.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>What an operator restarts after a failure of the log.</summary>
    internal string Program { get; init; } = "manager";

    /// <summary>
    /// How many bytes the log takes on the disk ahead of its end, for so many live bytes. Null: it takes none, and
    /// fails when the disk is full.
    /// </summary>
    internal Func<long, long>? WantedRoom { get; init; }

    /// <summary>Told the sequence number of each record that the log's owner appends.</summary>
    internal Action<long>? Appended { get; init; }

    /// <summary>The disk; another one in tests.</summary>
    internal IDisk Disk { get; init; } = SystemDisk.Instance;

    /// <summary>The geometry of a log that is made; null: by the limit.</summary>
    internal LogGeometry? Geometry { get; init; }

    /// <summary>The identity of a log that is made; null: drawn at random (SEM-6).</summary>
    internal LogIdentity? NewIdentity { get; init; }

    /// <summary>What tells this start from that of a copy (SEM-6).</summary>
    internal Func<ulong> DrawMark { get; init; } =
        static () => BinaryPrimitives.ReadUInt64BigEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    /// <summary>Refuses what no log can be opened with.</summary>
    internal void Check()
    {
        if (Node.IsNone)
        {
            throw new LogFailedException("The log needs the name of its node: set the node's name.");
        }

        if (LimitBytes < LimitBytesMin && Geometry is null)
        {
            throw new LogFailedException(
                $"A log limit of {LimitBytes} bytes is too small: allow {LimitBytesMin} or more.");
        }
    }
}
