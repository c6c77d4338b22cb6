using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>Calls a Server of another node, as an application of this one.</summary>
internal static class PlaceDialer
{
    /// <exception cref="IOException">It is not reached, or not believed.</exception>
    internal static async Task<FramedConnection> DialAsync(
        CheckpointServerOptions options, Place place, IFrameSink sink, CancellationToken cancellation)
    {
        string address = place.Addresses.Count > 0
            ? place.Addresses[0]
            : throw new IOException($"{place.Server} has told no address.");
        NodeCredentials? own = NodeCredentials.OfApplication(new NodeLayout(options.Settings.Node!).Tls);
        return FramedConnection.Start(
            await FrameDialer.ConnectToNodeAsync(address, place.Node, own, cancellation).ConfigureAwait(false), sink);
    }
}
