using System.Text;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>Encodes and decodes journal records, for the journal and for the offer to a backup.</summary>
internal static class JournalCodec
{
    private enum Kind : byte
    {
        Started = 1,
        ManagerSeen = 2,
        Taken = 3,
        Prepared = 4,
        Committed = 5,
        CommittedInOnePhase = 6,
        RolledBack = 7,
        Forgotten = 8,
        RestartedFrom = 9,
        Dropped = 10,
        DirectCommitsAgreed = 11,
    }

    internal static byte[] ToBytes(JournalRecord record)
    {
        MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes, Encoding.UTF8);
        WriteRecord(writer, record);
        writer.Flush();
        return bytes.ToArray();
    }

    /// <exception cref="InvalidDataException">No record that this program knows.</exception>
    internal static JournalRecord Read(byte[] bytes)
    {
        using BinaryReader reader = new(new MemoryStream(bytes), Encoding.UTF8);
        Kind kind = (Kind)reader.ReadByte();
        return kind switch
        {
            Kind.Started => new ServerStarted(reader.ReadInt64()),
            Kind.ManagerSeen => new ManagerSeen(ReadIdentity(reader)),
            Kind.Taken => new StoredCheckpoint(reader.ReadInt64(), reader.ReadInt64(), ReadFigures(reader)),
            Kind.Prepared => new CheckpointPrepared(
                reader.ReadInt64(), ReadAction(reader), ReadBranch(reader), ReadIdentity(reader)),
            Kind.Committed => new CheckpointCommitted(reader.ReadInt64()),
            Kind.CommittedInOnePhase => new CommittedInOnePhase(
                reader.ReadInt64(), ReadAction(reader), ReadBranch(reader), ReadIdentity(reader)),
            Kind.RolledBack => new CheckpointRolledBack(reader.ReadInt64()),
            Kind.Forgotten => new OutcomeForgotten(reader.ReadInt64()),
            Kind.RestartedFrom => new RestartedFrom(reader.ReadInt64(), reader.ReadInt64()),
            Kind.Dropped =>
                new CheckpointsDropped([.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => reader.ReadInt64())]),
            Kind.DirectCommitsAgreed when reader.ReadInt64() == DirectCommitsAgreed.Version =>
                new DirectCommitsAgreed(reader.ReadInt32(), reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64()),
            _ => throw new InvalidDataException(
                $"The journal has a record of kind {(byte)kind}, which this version of Ccr does not know. Use a "
                + "newer one."),
        };
    }

    private static void WriteRecord(BinaryWriter writer, JournalRecord record)
    {
        Action write = record switch
        {
            ServerStarted started => () => Begin(writer, Kind.Started, started.Incarnation),
            ManagerSeen met => () => Write(writer, met),
            StoredCheckpoint taken => () => Write(writer, taken),
            CheckpointPrepared ready => () => Write(writer, ready),
            CheckpointCommitted committed => () => Begin(writer, Kind.Committed, committed.Number),
            CommittedInOnePhase alone => () => Write(writer, alone),
            CheckpointRolledBack rolledBack => () => Begin(writer, Kind.RolledBack, rolledBack.Number),
            OutcomeForgotten forgotten => () => Begin(writer, Kind.Forgotten, forgotten.Number),
            RestartedFrom restarted => () => Write(writer, restarted),
            CheckpointsDropped dropped => () => Write(writer, dropped),
            DirectCommitsAgreed agreed => () => Write(writer, agreed),
        };
        write();
    }

    private static void Write(BinaryWriter writer, ManagerSeen met)
    {
        writer.Write((byte)Kind.ManagerSeen);
        Write(writer, met.Manager);
    }

    private static void Write(BinaryWriter writer, StoredCheckpoint taken)
    {
        Begin(writer, Kind.Taken, taken.Number);
        writer.Write(taken.Previous);
        Write(writer, taken.Figures);
    }

    private static void Write(BinaryWriter writer, CheckpointPrepared ready)
    {
        Begin(writer, Kind.Prepared, ready.Number);
        Write(writer, ready.Action, ready.Branch, ready.Manager);
    }

    private static void Write(BinaryWriter writer, CommittedInOnePhase alone)
    {
        Begin(writer, Kind.CommittedInOnePhase, alone.Number);
        Write(writer, alone.Action, alone.Branch, alone.Manager);
    }

    private static void Write(BinaryWriter writer, RestartedFrom restarted)
    {
        Begin(writer, Kind.RestartedFrom, restarted.Number);
        writer.Write(restarted.LastNumber);
    }

    private static void Write(BinaryWriter writer, CheckpointsDropped dropped)
    {
        writer.Write((byte)Kind.Dropped);
        writer.Write(dropped.Numbers.Count);
        dropped.Numbers.ToList().ForEach(writer.Write);
    }

    private static void Write(BinaryWriter writer, DirectCommitsAgreed agreed)
    {
        Begin(writer, Kind.DirectCommitsAgreed, DirectCommitsAgreed.Version);
        writer.Write(agreed.HalfBytes);
        writer.Write(agreed.First);
        writer.Write(agreed.Second);
        writer.Write(agreed.Reserved);
    }

    private static void Begin(BinaryWriter writer, Kind kind, long number)
    {
        writer.Write((byte)kind);
        writer.Write(number);
    }

    private static void Write(
        BinaryWriter writer, AtomicActionId action, BranchId branch, ManagerIdentity manager)
    {
        writer.Write(action.ToString());
        writer.Write(branch.ToString());
        Write(writer, manager);
    }

    private static void Write(BinaryWriter writer, ManagerIdentity manager)
    {
        writer.Write(manager.Node.Value);
        writer.Write((ulong)(manager.Log.Value >> 64));
        writer.Write((ulong)manager.Log.Value);
        writer.Write(manager.Epoch);
    }

    private static void Write(BinaryWriter writer, CheckpointFigures figures)
    {
        writer.Write(figures.TakenAtMs);
        writer.Write(figures.PauseNs);
        writer.Write(figures.DirtyPages);
        writer.Write(figures.StoredOctets);
        writer.Write(figures.Threads);
        writer.Write(figures.IsFull);
    }

    private static CheckpointFigures ReadFigures(BinaryReader reader) => new(
        reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt32(),
        reader.ReadBoolean());

    private static ManagerIdentity ReadIdentity(BinaryReader reader) => new(
        NodeName.Parse(reader.ReadString()),
        new LogIdentity(new UInt128(reader.ReadUInt64(), reader.ReadUInt64())),
        reader.ReadUInt32());

    private static AtomicActionId ReadAction(BinaryReader reader) =>
        AtomicActionId.TryParse(reader.ReadString(), out AtomicActionId? action)
            ? action
            : throw new InvalidDataException("The journal has an invalid transaction identifier.");

    private static BranchId ReadBranch(BinaryReader reader) =>
        BranchId.TryParse(reader.ReadString(), out BranchId? branch)
            ? branch
            : throw new InvalidDataException("The journal has an invalid branch identifier.");
}
