namespace Ccr.Runtime.Tests;

/// <summary>The database servers of all tests, which run one after the other: a process has one runtime.</summary>
public sealed class Servers : IAsyncLifetime
{
    public PostgreSqlCluster PostgreSql { get; private set; } = null!;

    public MariaDbInstance MariaDb { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Task<MariaDbInstance> maria = MariaDbInstance.StartNewAsync();
        PostgreSql = await PostgreSqlCluster.StartNewAsync();
        MariaDb = await maria;
    }

    public async ValueTask DisposeAsync()
    {
        await PostgreSql.DisposeAsync();
        await MariaDb.DisposeAsync();
    }
}

[CollectionDefinition(nameof(Servers))]
public sealed class ServersCollection : ICollectionFixture<Servers>;
