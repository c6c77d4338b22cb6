using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>What one node, or one Server, knows about some open transactions.</summary>
/// <param name="Parts">One for each transaction that is open at the node. A Server reports none.</param>
/// <param name="Uses">One for each transaction and Server with a lock or a wait.</param>
/// <param name="Notes">What could not be read, for people.</param>
internal sealed record OpenView(IReadOnlyList<OpenPart> Parts, IReadOnlyList<LockUse> Uses, IReadOnlyList<string> Notes)
{
    /// <summary>A question about more transactions is answered for the first ones only.</summary>
    public const int ActionsMax = 200;

    /// <inheritdoc cref="OpenView"/>
    public IReadOnlyList<OpenPart> Parts { get; init => field = ValueList.Of(value); } = ValueList.Of(Parts);

    /// <inheritdoc cref="OpenView"/>
    public IReadOnlyList<LockUse> Uses { get; init => field = ValueList.Of(value); } = ValueList.Of(Uses);

    /// <inheritdoc cref="OpenView"/>
    public IReadOnlyList<string> Notes { get; init => field = ValueList.Of(value); } = ValueList.Of(Notes);

    internal void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteList(C0, Parts);
        writer.WriteList(C1, Uses);
        writer.WriteTexts(C2, Notes);
        writer.End(mark);
    }

    internal static OpenView Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        OpenView value = new(inner.ReadList(C0, OpenPart.Read), inner.ReadList(C1, LockUse.Read), inner.ReadTexts(C2));
        inner.End();
        return value;
    }
}

/// <summary>One node's part of an open transaction.</summary>
/// <param name="Action">The transaction.</param>
/// <param name="Servers">Its Servers and databases at this node.</param>
/// <param name="MoreServers">How many further ones are left out.</param>
/// <param name="Nodes">Its superiors and subordinates.</param>
/// <param name="Program">Null except at the root, and after the program has disconnected.</param>
internal sealed record OpenPart(
    AtomicActionId Action, IReadOnlyList<string> Servers, long MoreServers, IReadOnlyList<NodeName> Nodes,
    ProgramStatus? Program) : IBerValue
{
    /// <inheritdoc cref="OpenPart"/>
    public IReadOnlyList<string> Servers { get; init => field = ValueList.Of(value); } = ValueList.Of(Servers);

    /// <inheritdoc cref="OpenPart"/>
    public IReadOnlyList<NodeName> Nodes { get; init => field = ValueList.Of(value); } = ValueList.Of(Nodes);

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteAction(C0, Action);
        writer.WriteServerNames(C1, Servers);
        writer.WriteInteger(C2, MoreServers);
        writer.WriteNodes(C3, Nodes);
        Program?.Write(writer, C4);
        writer.End(mark);
    }

    internal static OpenPart Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        OpenPart value = new(
            inner.ReadAction(C0), inner.ReadServerNames(C1), inner.ReadInteger(C2), inner.ReadNodes(C3),
            inner.NextIs(C4) ? ProgramStatus.Read(ref inner, C4) : null);
        inner.End();
        return value;
    }
}

/// <summary>The program that has begun a transaction.</summary>
/// <param name="Name">What the program calls itself.</param>
/// <param name="ProcessId">As the kernel of its node reports it. 0 if it is unknown.</param>
/// <param name="User">As the kernel of its node reports it. Empty if it is unknown.</param>
internal sealed record ProgramStatus(string Name, long ProcessId, string User)
{
    internal void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteClipped(C0, Name);
        writer.WriteInteger(C1, ProcessId);
        writer.WriteClipped(C2, User);
        writer.End(mark);
    }

    internal static ProgramStatus Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        ProgramStatus value = new(inner.ReadText(C0), inner.ReadInteger(C1), inner.ReadText(C2));
        inner.End();
        return value;
    }
}
