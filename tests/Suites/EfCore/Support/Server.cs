using Ccr.Databases.Testing;

namespace Ccr.EfCore.Tests;

/// <summary>The PostgreSQL server of all tests. The role "guarded" needs a password.</summary>
public sealed class Server : IAsyncLifetime
{
    private readonly DirectoryInfo _home = Directory.CreateTempSubdirectory("ccr-ef-");

    public PostgreSqlCluster Cluster { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        ThreadPool.SetMinThreads(16, 16); // the end of a scope blocks its thread
        Environment.SetEnvironmentVariable("XDG_DATA_HOME", _home.FullName);
        Cluster = await PostgreSqlCluster.StartNewAsync("fsync=off");
        string rules = Path.Combine(Cluster.DataFolder, "pg_hba.conf");
        await File.WriteAllTextAsync(rules, "host all guarded all password\n" + await File.ReadAllTextAsync(rules));
        await Cluster.ExecuteAsync(
            "CREATE ROLE north; CREATE ROLE south; SET password_encryption = md5; "
            + "CREATE ROLE guarded LOGIN SUPERUSER PASSWORD 'example'; SELECT pg_reload_conf()",
            "postgres", HostedPostgreSql.Superuser);
        await Cluster.ExecuteAsync("CREATE DATABASE blank");
        await Cluster.ExecuteAsync("CREATE TABLE sales (id int PRIMARY KEY)", "blank");
        Environment.SetEnvironmentVariable("SHOP_TEST_SERVER", At("postgres"));
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        _home.Delete(recursive: true);
    }

    public string At(string database) =>
        $"Host=127.0.0.1;Port={Cluster.Port};Username=guarded;Password=example;Database={database};"
        + "SSL Mode=Disable;GSS Encryption Mode=Disable";
}

[CollectionDefinition("PostgreSQL")]
public sealed class ServerCollection : ICollectionFixture<Server>;
