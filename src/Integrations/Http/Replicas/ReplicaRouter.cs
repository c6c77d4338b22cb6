using Ccr.Client.Settings;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http;

/// <summary>
/// The first middleware of a service with an embedded manager (ADR 0022). It responds to discovery requests, and
/// forwards a request whose branch is at another replica. The branch's ID names that replica. The replica's address
/// comes only from the store.
/// </summary>
internal sealed class ReplicaRouter(CcrService service, IServiceNetwork network) : IAsyncDisposable
{
    private Forwarder? _forwarder;
    private Task<ForwardListener?>? _listener;

    public IServiceNetwork Network => network;

    /// <summary>True if this replica accepts forwarded requests.</summary>
    public bool IsListening => _listener is not null;

    /// <summary>Starts to accept forwarded requests. They enter the pipeline behind this middleware.</summary>
    public RequestDelegate Around(RequestDelegate next, IServiceProvider application)
    {
        if (network.HasStore && _listener is null)
        {
            _forwarder = new Forwarder(network.Certificate);
            network.ExpectForwarded();
            _listener = ListenAsync(next, application);
        }

        return http => http.Request.Headers.ContainsKey(Discovery.Name)
            ? Discovery.RespondAsync(http, service.Name, network)
            : _forwarder is not null && RemoteOwnerOf(NoteArrival(http.Request)) is var (node, epoch)
                ? ForwardAsync(http, node, epoch, next)
                : next(http);
    }

    public async ValueTask DisposeAsync()
    {
        _forwarder?.Dispose();
        if (_listener is not null && await _listener.ConfigureAwait(false) is { } listener)
        {
            await listener.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task<ForwardListener?> ListenAsync(RequestDelegate next, IServiceProvider application)
    {
        try
        {
            return await ForwardListener.StartAsync(network, application, next).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            service.Warn($"This replica gets no transactions: it cannot listen for forwarded requests. {e.Message}");
            network.CannotListen($"It cannot listen for forwarded requests. {e.Message}");
            return null;
        }
    }

    /// <summary>
    /// Returns the context of a request for this service, or null. Such a request shows that the load balancer routes
    /// to this replica. Other requests do not, because they may be health checks.
    /// </summary>
    private RequestContext? NoteArrival(HttpRequest request)
    {
        RequestContext? context = ActionHeader.ContextOf(request);
        context ??= ResponseMarker.GrpcContextOf(request) ?? ResponseQuery.ContextOf(request);
        if (context?.Server != service.Name)
        {
            return null;
        }

        network.NoteRouted();
        return context;
    }

    private (NodeName Node, uint Epoch)? RemoteOwnerOf(RequestContext? context) =>
        context is { Branch: { } branch } && SlotNames.IsShared(branch.Initiator.Node)
        && branch.Initiator.Node != service.Server?.Manager?.Node && branch.Suffix.TryGetCounter(out uint epoch, out _)
            ? (branch.Initiator.Node, epoch)
            : null;

    /// <summary>
    /// Looks up where a replica accepts forwarded requests. If this replica started before its database, it may first
    /// have to reach the store.
    /// </summary>
    private async ValueTask<(string Address, string Key)?> FindAsync(
        NodeName node, uint epoch, CancellationToken cancellation)
    {
        if (service.Server?.Manager is null)
        {
            await network.IntroduceAsync(isUrgent: true, cancellation).ConfigureAwait(false);
        }

        return await network.FindAsync(node, epoch, cancellation).ConfigureAwait(false);
    }

    private async Task ForwardAsync(HttpContext http, NodeName node, uint epoch, RequestDelegate next)
    {
        if (await FindAsync(node, epoch, http.RequestAborted).ConfigureAwait(false) is not var (address, key))
        {
            await next(http).ConfigureAwait(false); // that replica is gone, and the request is rejected here
        }
        else if (HttpMethods.IsConnect(http.Request.Method)
            || http.Request.Headers.Upgrade.Contains("websocket", StringComparer.OrdinalIgnoreCase))
        {
            await CcrActionMiddleware.RefuseAsync(http, new Refusal(
                RefusalCode.WrongState,
                $"A WebSocket cannot be forwarded to {node}, which has the branch. Use a gRPC stream instead."))
                .ConfigureAwait(false);
        }
        else if (await _forwarder!.SendAsync(http, node, address, key).ConfigureAwait(false) is { } failure)
        {
            service.Warn($"A request could not be forwarded to {node} at {address}. {failure}");
        }
    }
}
