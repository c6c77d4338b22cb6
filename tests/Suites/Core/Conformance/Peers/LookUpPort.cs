using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Conformance.Peers;

/// <summary>All that is left of a Location Server in the smallest peer: it says where its one Server is.</summary>
internal sealed class LookUpPort : IFrameSink, IAsyncDisposable
{
    private readonly Place _place;
    private readonly FrameListener _listener;

    public LookUpPort(string server, string node)
    {
        _place = new Place(server, NodeName.Parse(node), "ledger", 1, []);
        _listener = FrameListener.Start("tcp:127.0.0.1:0", this);
    }

    public string Address => _listener.Address["tcp:".Length..];

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        if (LocationMessage.Decode(frame, out BerStatus _) is LookUp asked)
        {
            connection.Send<LocationMessage>(asked.Server == _place.Server
                ? new PlaceFound(asked.Reference, _place, false)
                : new LocationRefused(asked.Reference, new Refusal(RefusalCode.NoSuchServer, "Not here.")));
        }
    }

    /// <inheritdoc/>
    public void OnBatchEnd(FramedConnection connection) => connection.Flush();

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason)
    {
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _listener.DisposeAsync();
}
