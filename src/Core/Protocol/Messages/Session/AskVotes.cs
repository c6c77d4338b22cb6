using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// The Client is preparing its own branches, so other nodes can vote meanwhile. The manager does not respond, and
/// decides nothing before <see cref="TransClose"/> (SEM-9).
/// </summary>
internal sealed record AskVotes(AtomicActionId Action) : SessionMessage, IActionMessage
{
    private protected override int Alternative => 60;

    private protected override void WriteFields(BerWriter writer) => writer.WriteAction(C0, Action);

    internal static AskVotes Read(ref BerReader reader) => new(reader.ReadAction(C0));
}
