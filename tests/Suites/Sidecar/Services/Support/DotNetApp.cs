using Ccr.Databases.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>An ordinary .NET application with Ccr, in this process.</summary>
public sealed class DotNetApp(string name, PostgreSqlCluster server) : App(name, server)
{
    private WebApplication _web = null!;

    public override Uri Url => new(_web.Urls.First());

    private CcrRuntime Runtime => _web.Services.GetRequiredService<CcrRuntime>();

    public async Task StartAsync(string[] settings)
    {
        WebApplicationBuilder builder = NewWebBuilder(
            [$"Ccr:Application={Name}", $"ConnectionStrings:own={Server.TcpConnectionString(Name)}", .. settings]);
        builder.Services.AddCcr(ccr => ccr.AddPostgreSql("own"));
        builder.Services.AddHttpClient("").AddHttpMessageHandler(() => new RepeatingGateway());
        _web = builder.Build();
        _web.Run(http => Runtime.RunAsync(cancel => HandleAsync(WorkOf(cancel), http)));
        await _web.StartAsync();
    }

    public override async Task<Ending> RunAsync(Func<Work, Task> work, int retries = 3, int timeoutMs = 30_000)
    {
        int attempts = 0;
        Exception? error = await Record.ExceptionAsync(() => Runtime.RunAsync(
            cancel =>
            {
                attempts++;
                return work(WorkOf(cancel));
            },
            new CcrRunOptions { RetriesMax = retries, Timeout = TimeSpan.FromMilliseconds(timeoutMs) }));
        return new Ending(error is null ? "committed" : "failed", attempts, error?.Message ?? "", error);
    }

    public override async ValueTask DisposeAsync()
    {
        await _web.StopAsync();
        await _web.DisposeAsync();
    }

    private Work WorkOf(CancellationToken cancel) => new(
        async () => await Runtime.OpenAsync("own", cancel),
        _web.Services.GetRequiredService<IHttpClientFactory>().CreateClient(),
        target => new Uri(
            new Uri(_web.Configuration[$"Ccr:Services:{target.Split('/')[0]}"]!), target.Split('/', 2)[1]),
        Token: null);
}
