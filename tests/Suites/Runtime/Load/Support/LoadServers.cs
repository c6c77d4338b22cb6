namespace Ccr.Load.Tests;

/// <summary>The servers of all tests, which run one after the other.</summary>
public sealed class LoadServers : IAsyncLifetime
{
    public PostgreSqlCluster PostgreSql { get; private set; } = null!;

    public MariaDbInstance MariaDb { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Task<MariaDbInstance> maria = MariaDbInstance.StartNewAsync();
        PostgreSql = await PostgreSqlCluster.StartNewAsync("max_connections=300");
        MariaDb = await maria;
    }

    public async ValueTask DisposeAsync()
    {
        await PostgreSql.DisposeAsync();
        await MariaDb.DisposeAsync();
    }
}

[CollectionDefinition(nameof(LoadServers))]
public sealed class LoadServersCollection : ICollectionFixture<LoadServers>;
