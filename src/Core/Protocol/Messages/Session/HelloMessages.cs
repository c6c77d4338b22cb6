using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>The first frame of a session. The address is the Location Server's, for its peers.</summary>
internal sealed record Hello(int Version, SessionRole Role, string Program, string? Address) : SessionMessage
{
    /// <summary>The last start of the manager's log that a Server has served; null: none, or it keeps none.</summary>
    public ManagerIdentity? Known { get; init; }

    /// <summary>A Server wants to be told by <see cref="LogReached"/> how far the manager's log has come.</summary>
    public bool Follows { get; init; }

    /// <summary>It answers <see cref="AskHealth"/>. A Client also obeys <see cref="DrainNode"/>.</summary>
    public bool ReportsHealth { get; init; }

    /// <summary>It knows <see cref="WaitNotice"/>. False up to release 0.4.0.</summary>
    public bool ReportsWaits { get; init; }

    /// <summary>A Server answers <see cref="AskOpen"/> with its locks.</summary>
    public bool ReportsOpen { get; init; }

    private protected override int Alternative => 0;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Version);
        writer.WriteEnumerated(C1, (int)Role);
        writer.WriteText(C2, Program);
        writer.WriteOptionalText(C3, Address);
        writer.WriteOptionalIdentity(C4, Known);
        writer.WriteFlag(C5, Follows);
        writer.WriteFlag(C6, ReportsHealth);
        writer.WriteFlag(C7, ReportsWaits);
        writer.WriteFlag(C8, ReportsOpen);
    }

    internal static Hello Read(ref BerReader reader) => new(
        reader.ReadInt32(C0, 1, 65535), (SessionRole)reader.ReadEnum(C1, (int)SessionRole.Operator),
        reader.ReadText(C2), reader.ReadOptionalText(C3))
    {
        Known = reader.ReadOptionalIdentity(C4),
        Follows = reader.ReadFlag(C5),
        ReportsHealth = reader.ReadFlag(C6),
        ReportsWaits = reader.ReadFlag(C7),
        ReportsOpen = reader.ReadFlag(C8),
    };
}

/// <summary>The manager's answer to <see cref="Hello"/>.</summary>
internal sealed record Welcome(int Version, ManagerIdentity Identity) : SessionMessage
{
    /// <summary>It knows <see cref="AskHealth"/> and the maintenance messages. False up to release 0.2.0.</summary>
    public bool ReportsHealth { get; init; }

    /// <summary>It knows <see cref="AskCompletion"/>. False up to release 0.2.0.</summary>
    public bool ReportsCompletion { get; init; }

    /// <summary>It knows <see cref="AskVotes"/> and <see cref="TransClose.AcceptsVisible"/>.</summary>
    public bool ReportsVisible { get; init; }

    /// <summary>It knows <see cref="WaitNotice"/>. False up to release 0.4.0.</summary>
    public bool ReportsWaits { get; init; }

    /// <summary>It knows the messages that release 0.6.0 has added.</summary>
    public bool ReportsOpen { get; init; }

    private protected override int Alternative => 1;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Version);
        writer.WriteIdentity(C1, Identity);
        writer.WriteFlag(C2, ReportsHealth);
        writer.WriteFlag(C3, ReportsCompletion);
        writer.WriteFlag(C4, ReportsVisible);
        writer.WriteFlag(C5, ReportsWaits);
        writer.WriteFlag(C6, ReportsOpen);
    }

    internal static Welcome Read(ref BerReader reader) => new(
        reader.ReadInt32(C0, 1, 65535), reader.ReadIdentity(C1))
    {
        ReportsHealth = reader.ReadFlag(C2),
        ReportsCompletion = reader.ReadFlag(C3),
        ReportsVisible = reader.ReadFlag(C4),
        ReportsWaits = reader.ReadFlag(C5),
        ReportsOpen = reader.ReadFlag(C6),
    };
}

/// <summary>A request that cannot be served; reference 0: the session as a whole.</summary>
internal sealed record RequestRefused(long Reference, Refusal Refusal) : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 2;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        Refusal.Write(writer, C1);
    }

    internal static RequestRefused Read(ref BerReader reader) => new(
        reader.ReadNatural(C0), Refusal.Read(ref reader, C1));
}
