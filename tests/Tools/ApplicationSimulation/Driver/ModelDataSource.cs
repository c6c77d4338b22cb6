using System.Data.Common;
using Ccr.ApplicationSimulation.Servers;

namespace Ccr.ApplicationSimulation.Driver;

/// <summary>A pool of connections to a model server. It reads the settings of Npgsql and of MySqlConnector.</summary>
internal sealed class ModelDataSource : DbDataSource
{
    private readonly INetwork _network;
    private readonly Stack<Link> _idle = [];
    private readonly string _application;
    private bool _pools;
    private int _generation;

    public ModelDataSource(INetwork network, string connectionString)
    {
        DbConnectionStringBuilder settings = new() { ConnectionString = connectionString };
        (_network, ConnectionString) = (network, connectionString);
        Server = network.Resolve(Setting("Host") ?? Setting("Server")!);
        _application = Setting("Application Name") ?? "";
        _pools = bool.Parse(Setting("Pooling") ?? "true");

        string? Setting(string name) => settings.TryGetValue(name, out object? value) ? (string)value : null;
    }

    public override string ConnectionString { get; }

    public Server Server { get; }

    /// <summary>Closes the idle links now, and the others when they are returned. Ccr finds it by its name.</summary>
    public void Clear()
    {
        _generation++;
        while (TakeIdle() is { } link)
        {
            link.Break();
        }
    }

    /// <summary>Returns an idle link, or a new one with the task of its login.</summary>
    public (Link Link, Task Connected) Take()
    {
        while (TakeIdle() is { } idle)
        {
            // MySqlConnector tests a pooled connection, and Npgsql does not.
            if (Server.IsPostgreSql || !idle.IsClosedByServer)
            {
                return (idle, Task.CompletedTask);
            }
        }

        Link link = new(_network, Server) { Generation = _generation };
        return (link, link.ConnectAsync(_application));
    }

    public void Return(Link link)
    {
        if (_pools && !link.IsBroken && link.Generation == _generation)
        {
            link.Reset();
            lock (_idle)
            {
                _idle.Push(link);
            }
        }
        else
        {
            link.Break();
        }
    }

    protected override DbConnection CreateDbConnection() => new ModelConnection(this);

    protected override void Dispose(bool disposing)
    {
        _pools = false;
        Clear();
        base.Dispose(disposing);
    }

    protected override ValueTask DisposeAsyncCore()
    {
        Dispose(true);
        return base.DisposeAsyncCore();
    }

    private Link? TakeIdle()
    {
        lock (_idle)
        {
            return _idle.TryPop(out Link? link) ? link : null;
        }
    }
}
