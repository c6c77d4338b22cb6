using Ccr.Protocol.Names;

namespace Ccr.Resources.Databases;

/// <content>What links between applications need to know about the other slots (ADR 0022).</content>
internal sealed partial class SqlSlot
{
    public IEnumerable<ManagerIdentity> Owners => _parts.Heartbeat.Seen.Rows
        .Where(row => row is { Status: SlotRow.Taken, IsUsable: true, Epoch: > 0 } && row.Node != Node)
        .Select(row => new ManagerIdentity(NodeName.Parse(row.Node), row.Log, row.Epoch));

    public byte[]? ReadStateOf(NodeName node, string name)
    {
        try
        {
            return _parts.Table.Find(node.Value, _closing.Token)?.State.GetValueOrDefault(name) is { } value
                ? Convert.FromBase64String(value)
                : null;
        }
        catch (Exception e) when (e is OperationCanceledException or FormatException)
        {
            throw new IOException(e.Message, e);
        }
    }

    public void AskForOwner(NodeName node)
    {
        if (_parts.Heartbeat.Seen.Rows.FirstOrDefault(row => row.Node == node.Value) is { Status: SlotRow.Free } free)
        {
            _parts.Wanted[free.Node] = free.Mark;
        }
    }
}
