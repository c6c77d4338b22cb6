namespace Ccr.Bench.Replicas;

/// <summary>A TCP proxy to a port on loopback. While it is cut, nothing passes, and no connection is closed.</summary>
internal sealed class Relay(int target) : TcpProxy(target)
{
    internal void Cut(bool isCut) => BlocksRequests = BlocksResponses = isCut;

    protected override async Task CarryAsync(Connection connection)
    {
        await HoldAsync(isRequest: true);
        await base.CarryAsync(connection);
        await HoldAsync(isRequest: true);
    }
}
