namespace Ccr.Client;

/// <summary>
/// Keeps a Server registered at its node's Location Server, separately from its registration with the manager. The
/// manager may get details, such as a key, that the Location Server would publish to everybody.
/// </summary>
internal sealed class LocationKeeper : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly LocationRegistrar _registrar;

    /// <summary>Starts the registration, which takes effect as soon as the Server's node is known.</summary>
    public LocationKeeper(CcrServerOptions options)
    {
        _ = Transport.FrameAddress.Parse("unix:" + options.LocationSocket); // rejects an invalid path now
        _registrar = new LocationRegistrar(options, _stopping.Token);
    }

    /// <summary>Supplies the node's name, which the manager has reported after connecting.</summary>
    public void NodeIs(Protocol.Names.NodeName node) => _registrar.NodeIs(node);

    /// <summary>Unregisters the Server.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _registrar.Ended.ConfigureAwait(false);
        _stopping.Dispose();
    }
}
