using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;

namespace Ccr.Osi;

/// <summary>Whom an initiator calls.</summary>
/// <param name="Title">The called title.</param>
/// <param name="IsNode">True for a Ccr node, to which Ccr's own syntaxes are proposed too.</param>
internal sealed record OsiTarget(EntityTitle Title, bool IsNode)
{
    public byte[] TransportSelector { get; init; } = [];

    public byte[] SessionSelector { get; init; } = [];

    public byte[] PresentationSelector { get; init; } = [];
}

/// <summary>What an <see cref="OsiAssociation"/> reports to its user.</summary>
internal closed record OsiEvent;

/// <summary>The A-ASSOCIATE indication. The user accepts or refuses it.</summary>
/// <param name="Calling">The caller's title.</param>
/// <param name="Initialize">Null for an association that is not for branches.</param>
/// <param name="HasExtensions">True if the caller proposed Ccr's own syntaxes.</param>
internal sealed record AssociateRequested(EntityTitle Calling, InitializeRi? Initialize, bool HasExtensions) : OsiEvent;

/// <summary>The positive A-ASSOCIATE confirmation.</summary>
internal sealed record AssociateAccepted(InitializeRc? Initialize) : OsiEvent;

/// <summary>A CCR APDU, which came in turn and in the right service.</summary>
/// <param name="Apdu">The APDU.</param>
/// <param name="IsFirst">True if it starts a branch or a recovery exchange.</param>
internal sealed record ApduReceived(Apdu Apdu, bool IsFirst) : OsiEvent;

/// <summary>A value of the syntax CCR-Link.</summary>
internal sealed record MessageReceived(LinkMessage Message) : OsiEvent;

/// <summary>How an association ended.</summary>
internal enum EndKind
{
    /// <summary>The peer refused, aborted or confirmed a release, or the connection was lost.</summary>
    ByPeer,

    /// <summary>This end aborted, or confirmed a release.</summary>
    ByUser,

    /// <summary>This end refused it.</summary>
    Refused,

    /// <summary>This end found a protocol error.</summary>
    Failed,
}

/// <summary>The end of an association.</summary>
/// <param name="Kind">Who ended it.</param>
/// <param name="Why">The reason.</param>
/// <param name="AwaitsClose">True if this end sent the last SPDU. The peer then closes the connection.</param>
internal sealed record OsiEnd(EndKind Kind, Refusal Why, bool AwaitsClose);
