using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>What happens to the branch of a <see cref="ForgottenCommit"/>.</summary>
internal enum ForgottenState
{
    /// <summary>Its participant has not asked for it.</summary>
    Absent = 0,

    /// <summary>Its participant has returned with it, and waits for an operator.</summary>
    Returned = 1,

    /// <summary>An operator has decided to commit it.</summary>
    Commit = 2,

    /// <summary>An operator has decided to roll it back.</summary>
    Rollback = 3,
}

/// <summary>
/// A branch that has never confirmed its commit, and whose damage an operator has forgotten (SEM-4). It is a part of an
/// <see cref="OperatorNote"/>, so that 0.6.0 can still read the log.
/// </summary>
/// <param name="Action">The transaction, which has committed.</param>
/// <param name="Branch">The branch.</param>
/// <param name="Node">The participant, or its node.</param>
/// <param name="State">What happens to the branch.</param>
/// <param name="Server">The Server that has returned with it. Null for a node, and before the return.</param>
internal sealed record ForgottenCommit(
    AtomicActionId Action, BranchId Branch, NodeName Node, ForgottenState State, string? Server = null)
{
    private const int Format = 1;

    public string Participant => Server is null ? $"Node {Node}" : $"Server {Server}";

    /// <summary>What an operator is told while the participant waits.</summary>
    public Damage Damage => new(
        Node, Branch, DamageKind.Hazard, DamageTaken.Unknown,
        $"{Participant} has returned with its branch still prepared, after the damage was forgotten. If you have "
        + $"repeated its work, run 'ccrctl resolve {Action} --rollback'. Otherwise run it with --commit.");

    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteInteger(C0, Format);
        writer.WriteAction(C1, Action);
        writer.WriteBranch(C2, Branch);
        writer.WriteNode(C3, Node);
        writer.WriteEnumerated(C4, (int)State);
        writer.WriteOptionalText(C5, Server);
        writer.End(mark);
    }

    internal static ForgottenCommit Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        inner.ReadInt32(C0, Format, Format);
        ForgottenCommit value = new(
            inner.ReadAction(C1), inner.ReadBranch(C2), inner.ReadNode(C3),
            (ForgottenState)inner.ReadEnum(C4, (int)ForgottenState.Rollback), inner.ReadOptionalText(C5));
        inner.End();
        return value;
    }
}
