using Ccr.ApplicationSimulation.Scheduling;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.ApplicationSimulation.Network;

/// <summary>Stands for Kestrel. It passes the requests at one port to an ASP.NET Core pipeline.</summary>
internal sealed class WebServer(int port) : IServer
{
    private readonly List<(WebExchange Exchange, Task Running)> _requests = [];
    private bool _hasStopped;

    public IFeatureCollection Features { get; } = new FeatureCollection();

    public Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull
    {
        Switchboard.Instance.Listen(port, end => Scheduler.Instance.Watch(ServeAsync(application, end)));
        return Task.CompletedTask;
    }

    /// <summary>Waits for the running requests until the token is cancelled, and then aborts them.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        Dispose();
        await Task.WhenAll(_requests.Select(one => one.Running)).WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _requests.ForEach(one => one.Exchange.Abort());
    }

    public void Dispose()
    {
        if (!_hasStopped)
        {
            _hasStopped = true;
            Switchboard.Instance.Unbind(port);
        }
    }

    private async Task ServeAsync<TContext>(IHttpApplication<TContext> application, ConnectionEnd end)
        where TContext : notnull
    {
        using (end)
        {
            if (await HttpSender.NextAsync(end) is WebRequest request && !_hasStopped)
            {
                WebExchange exchange = new(end, request);
                Task running = exchange.RunAsync(application);
                _requests.Add((exchange, running));
                await running;
                _requests.Remove((exchange, running));
            }
        }
    }
}
