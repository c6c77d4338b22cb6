using Xunit.Abstractions;

namespace Ccr.Hosting.Tests;

public sealed class PostgreSqlMessageTests(Servers servers, ITestOutputHelper output) : MessageContract(servers, output)
{
    private readonly PostgreSqlCluster _server = servers.PostgreSql;

    protected override Task<Db> NewAsync(string name) => DatabaseAsync(name);

    protected override async Task CopyAsync(Db original, Db clone)
    {
        await _server.ExecuteAsync($"DROP DATABASE {clone.Own} WITH (FORCE)");
        await _server.ExecuteAsync($"CREATE DATABASE {clone.Own} TEMPLATE {original.Own}");
    }
}

public sealed class MariaDbMessageTests(Servers servers, ITestOutputHelper output) : MessageContract(servers, output)
{
    protected override Task<Db> NewAsync(string name) => DatabaseAsync(name, isMariaDb: true);
}

[Trait("Category", "Long")]
[Needs(CondaServers.MySql)]
public sealed class MySqlMessageTests(Servers servers, MySqlMessageTests.Server mysql, ITestOutputHelper output)
    : MessageContract(servers, output), IClassFixture<MySqlMessageTests.Server>
{
    protected override Task<Db> NewAsync(string name) => mysql.NewAsync(name);

    /// <summary>Starts when its first database is needed.</summary>
    public sealed class Server : IAsyncLifetime
    {
        private readonly List<Gate> _gates = [];
        private MariaDbInstance? _server;

        public async Task<Db> NewAsync(string name)
        {
            MariaDbInstance server = _server ??= await MariaDbInstance.StartMySqlAsync();
            _gates.Add(new Gate(server.Port));
            string own = $"d{_gates.Count}";
            await server.ExecuteAsync($"CREATE DATABASE {own}; CREATE TABLE {own}.t (id int)");
            return new Db(name, IsMariaDb: true, own, _gates[^1], sql => server.ScalarAsync(sql, own));
        }

        public Task InitializeAsync() => Task.CompletedTask;

        public async Task DisposeAsync()
        {
            _gates.ForEach(gate => gate.Dispose());
            await (_server?.DisposeAsync() ?? default);
        }
    }
}
