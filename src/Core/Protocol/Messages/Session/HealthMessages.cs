using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>How serious a problem is. The numbers are the exit codes of monitoring plugins.</summary>
internal enum HealthLevel
{
    /// <summary>Nothing is wrong.</summary>
    Ok = 0,

    /// <summary>The problem needs attention soon.</summary>
    Warning = 1,

    /// <summary>The problem needs an operator now.</summary>
    Critical = 2,

    /// <summary>A check could not run.</summary>
    Unknown = 3,
}

/// <summary>
/// Requests a health report. An operator sends it to a manager, or a manager to a Server that has offered to respond.
/// </summary>
internal sealed record AskHealth(long Reference) : SessionMessage, IReferenceMessage
{
    /// <summary>The manager adds the reports of the other nodes. It needs <see cref="Welcome.ReportsOpen"/>.</summary>
    public bool AllNodes { get; init; }

    private protected override int Alternative => 54;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteFlag(C1, AllNodes);
    }

    internal static AskHealth Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0)) { AllNodes = reader.ReadFlag(C1) };
}

/// <summary>
/// The response to <see cref="AskHealth"/>. With reference 0, a Server announces that it stops on purpose.
/// </summary>
internal sealed record NodeHealth(
    long Reference, string Node, IReadOnlyList<HealthProblem> Problems, IReadOnlyList<HealthReading> Readings)
    : SessionMessage, IReferenceMessage
{
    /// <summary>The worst problem comes first.</summary>
    public IReadOnlyList<HealthProblem> Problems { get; init => field = ValueList.Of(value); } = ValueList.Of(Problems);

    /// <summary>A value that could not be read is absent.</summary>
    public IReadOnlyList<HealthReading> Readings { get; init => field = ValueList.Of(value); } = ValueList.Of(Readings);

    /// <summary>The level of the worst problem.</summary>
    public HealthLevel Level => Problems is [var worst, ..] ? worst.Level : HealthLevel.Ok;

    private protected override int Alternative => 55;

    private protected override void WriteFields(BerWriter writer) => WriteReport(writer);

    internal void WriteReport(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteClipped(C1, Node);
        writer.WriteList(C2, Problems);
        writer.WriteList(C3, Readings);
    }

    internal static NodeHealth Read(ref BerReader reader) => new(
        reader.ReadNatural(C0), reader.ReadText(C1), reader.ReadList(C2, HealthProblem.Read),
        reader.ReadList(C3, HealthReading.Read));
}

/// <summary>Something that is wrong.</summary>
/// <param name="Kind">A stable name, such as "in-doubt". Later versions may add kinds.</param>
/// <param name="Level">How serious the problem is.</param>
/// <param name="Subject">
/// The database, peer, directory or group that the problem concerns; empty for the node itself.
/// </param>
/// <param name="Cause">What is wrong and why, for people.</param>
/// <param name="Command">The first command to run; empty if there is none.</param>
internal sealed record HealthProblem(string Kind, HealthLevel Level, string Subject, string Cause, string Command)
    : IBerValue
{
    /// <summary>
    /// The node that has the problem. It differs from the report's node for a log that was taken over.
    /// </summary>
    public string Node { get; init; } = "";

    /// <summary>How many transactions or branches have the problem.</summary>
    public long Count { get; init; } = 1;

    /// <summary>How long the problem has lasted, or -1 if that is unknown.</summary>
    public long AgeMs { get; init; } = -1;

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteClipped(C0, Kind);
        writer.WriteEnumerated(C1, (int)Level);
        writer.WriteClipped(C2, Subject);
        writer.WriteClipped(C3, Cause);
        writer.WriteClipped(C4, Command);
        writer.WriteClipped(C5, Node);
        writer.WriteInteger(C6, Count);
        writer.WriteInteger(C7, AgeMs);
        writer.End(mark);
    }

    internal static HealthProblem Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        HealthProblem value = new(
            inner.ReadText(C0), (HealthLevel)inner.ReadEnum(C1, (int)HealthLevel.Unknown), inner.ReadText(C2),
            inner.ReadText(C3), inner.ReadText(C4))
        {
            Node = inner.ReadText(C5),
            Count = inner.ReadInteger(C6),
            AgeMs = inner.ReadInteger(C7),
        };
        inner.End();
        return value;
    }
}

/// <summary>A measured value, such as the free bytes of a directory.</summary>
internal sealed record HealthReading(string Name, string Subject, long Value) : IBerValue
{
    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteClipped(C0, Name);
        writer.WriteClipped(C1, Subject);
        writer.WriteInteger(C2, Value);
        writer.End(mark);
    }

    internal static HealthReading Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        HealthReading value = new(inner.ReadText(C0), inner.ReadText(C1), inner.ReadInteger(C2));
        inner.End();
        return value;
    }
}
