using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>How far a part of a group has come with a checkpoint.</summary>
internal enum CutStep
{
    /// <summary>Its processes can be stopped.</summary>
    Willing,

    /// <summary>They stand, and all packets that they have sent were told before this.</summary>
    Standing,

    /// <summary>Their connections are saved.</summary>
    Saved,

    /// <summary>Its checkpoint is stored.</summary>
    Stored,
}

/// <summary>The part is about to get a branch of this action. Backed: the backup has one for it, too.</summary>
internal sealed record CutBegun(AtomicActionId Action, bool Backed) : PartsMessage, IActionMessage
{
    private protected override int Alternative => 3;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteAction(C0, Action);
        writer.WriteBoolean(C1, Backed);
    }

    internal static CutBegun Read(ref BerReader reader) => new(reader.ReadAction(C0), reader.ReadBoolean(C1));
}

/// <summary>From a part: it has reached a step. From the home: all have.</summary>
internal sealed record CutReached(AtomicActionId Action, long Attempt, CutStep Step) : PartsMessage, IActionMessage
{
    private protected override int Alternative => 4;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteAction(C0, Action);
        writer.WriteInteger(C1, Attempt);
        writer.WriteEnumerated(C2, (int)Step);
    }

    internal static CutReached Read(ref BerReader reader) => new(
        reader.ReadAction(C0), reader.ReadNatural(C1), (CutStep)reader.ReadEnum(C2, (int)CutStep.Stored));
}

/// <summary>Nothing comes of an attempt; and, unless it is tried again, of the action.</summary>
internal sealed record CutGivenUp(AtomicActionId Action, long Attempt, bool Again, string Reason)
    : PartsMessage, IActionMessage
{
    private protected override int Alternative => 5;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteAction(C0, Action);
        writer.WriteInteger(C1, Attempt);
        writer.WriteBoolean(C2, Again);
        writer.WriteClipped(C3, Reason);
    }

    internal static CutGivenUp Read(ref BerReader reader) => new(
        reader.ReadAction(C0), reader.ReadNatural(C1), reader.ReadBoolean(C2), reader.ReadText(C3));
}
