using Ccr.Databases.Testing;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>Applications on two database servers. The database of "shop" is alone on the first one.</summary>
public class Deployment : IAsyncLifetime
{
    private readonly List<App> _apps = [];
    private PostgreSqlCluster _first = null!, _second = null!;

    public IReadOnlyList<App> Apps => _apps;

    public static string[] Serving(string name) => [$"Ccr:ServeAs={name}"];

    public static string[] Calling(App service) => [$"Ccr:Services:{service.Name}={service.Url}"];

    public virtual async ValueTask InitializeAsync() =>
        (_first, _second) = (await PostgreSqlCluster.StartNewAsync(), await PostgreSqlCluster.StartNewAsync());

    public virtual async ValueTask DisposeAsync()
    {
        foreach (App app in Enumerable.Reverse(_apps))
        {
            await app.DisposeAsync();
        }

        await _first.DisposeAsync();
        await _second.DisposeAsync();
    }

    public async Task<SidecarApp> StartSidecarAsync(string name, params string[] settings)
    {
        SidecarApp app = new(name, await ServerOfAsync(name));
        _apps.Add(app);
        await app.StartAsync(settings);
        return app;
    }

    public async Task<DotNetApp> StartDotNetAsync(string name, params string[] settings)
    {
        DotNetApp app = new(name, await ServerOfAsync(name));
        _apps.Add(app);
        await app.StartAsync(settings);
        return app;
    }

    /// <summary>The table "ledger" has no key, so that it shows a request that was executed twice.</summary>
    private async Task<PostgreSqlCluster> ServerOfAsync(string name)
    {
        PostgreSqlCluster server = name == "shop" ? _first : _second;
        if (!_apps.Exists(app => app.Name == name))
        {
            await server.ExecuteAsync($"CREATE DATABASE {name}");
            await server.ExecuteAsync("CREATE TABLE ledger (id text); CREATE TABLE counter AS SELECT 0 AS n", name);
        }

        return server;
    }
}
