using Ccr.ApplicationSimulation.Network;
using Ccr.ApplicationSimulation.World;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.ApplicationSimulation.Services;

/// <summary>A replica's ASP.NET Core application, with AddCcr, AddService and ServeAs.</summary>
internal sealed class ServiceHost(Deployment world, Replica replica) : IHostLifetime
{
    /// <summary>Stands for the host's own timeout, whose timer is .NET's.</summary>
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(30);

    private WebApplication _app = null!;

    public int Port { get; private set; }

    /// <summary>Since when the balancer sends it no requests. Null while it does.</summary>
    public long? UnroutedSinceUs { get; set; }

    public ServiceWorkload Workload { get; private set; } = null!;

    private ServicePlan Plan => world.Plan.Services!;

    public async Task<CcrRuntime> StartAsync(Action<CcrBuilder> configure)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddSingleton<IServer>(new WebServer(Port = world.Network.Bind()))
            .AddSingleton<IHostLifetime>(this).AddSingleton<ILoggerFactory>(replica)
            .ConfigureHttpClientDefaults(ConfigureClient).AddCcr(configure + AddServices);
        _app = builder.Build();
        CcrRuntime ccr = _app.Services.GetRequiredService<CcrRuntime>();
        Workload = new(world, replica, ccr, _app.Services.GetRequiredService<IHttpClientFactory>());
        if (Plan.HandlesErrors)
        {
            _app.UseExceptionHandler(new ExceptionHandlerOptions
            {
                StatusCodeSelector = _ => StatusCodes.Status400BadRequest,
                ExceptionHandler = http => http.Response.WriteAsync("The request has failed."),
            });
        }

        _app.Run(new ServiceHandler(world, replica, ccr, Workload).HandleAsync);
        await _app.StartAsync();
        return ccr;
    }

    public async Task StopAsync()
    {
        await Deployment.PauseAsync(20_000); // for the last requests that the balancer has sent here
        world.Transcript.Event(replica.Name, "orderly stop");
        using CancellationTokenSource late = new(ShutdownTimeout, TimeProvider.System);
        await _app.StopAsync(late.Token);
        await _app.DisposeAsync();
    }

    Task IHostLifetime.WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    Task IHostLifetime.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private void AddServices(CcrBuilder ccr)
    {
        Array.ForEach(replica.Application.Calls, service => ccr.AddService(service, $"http://{service}/"));
        _ = replica.Application == Plan.Applications[0] ? ccr : ccr.ServeAs(replica.Application.Name);
    }

    private void ConfigureClient(IHttpClientBuilder client)
    {
        client.RemoveAllLoggers().SetHandlerLifetime(Timeout.InfiniteTimeSpan)
            .ConfigureHttpClient(http => http.Timeout = Timeout.InfiniteTimeSpan)
            .ConfigurePrimaryHttpMessageHandler(
                () => new HttpSender(_ => world.Balancer!.Port, Timeout.InfiniteTimeSpan));
        if (Plan.Resilience != Resilience.None)
        {
            client.AddHttpMessageHandler(() => new RetryHandler(world, Plan.Resilience == Resilience.Hedging));
        }
    }
}
