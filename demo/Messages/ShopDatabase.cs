using System.Data.Common;
using Dapper;
using MySqlConnector;
using Npgsql;

namespace Ccr.Demo.Messages;

public enum Product
{
    PostgreSql,
    MariaDb,
    MySql,
}

/// <summary>A database server of its own. Its table "sales" has no key, so that a repeated order would show.</summary>
public sealed class ShopDatabase : IAsyncDisposable
{
    private readonly PostgreSqlCluster? _postgreSql;
    private readonly MariaDbInstance? _mySql;
    private readonly DbDataSource _source;

    private ShopDatabase(PostgreSqlCluster? postgreSql, MariaDbInstance? mySql)
    {
        (_postgreSql, _mySql) = (postgreSql, mySql);
        ConnectionString = postgreSql?.TcpConnectionString()
            ?? $"Server=127.0.0.1;Port={mySql!.Port};User ID=root;Database=test";
        _source = postgreSql is null
            ? new MySqlDataSource(ConnectionString)
            : NpgsqlDataSource.Create(ConnectionString);
    }

    public string ConnectionString { get; }

    public string LogFile => _postgreSql?.LogFile ?? _mySql!.LogFile;

    public static async Task<ShopDatabase> StartNewAsync(Product product)
    {
        ShopDatabase database = product switch
        {
            Product.PostgreSql => new(await PostgreSqlCluster.StartNewAsync(), null),
            Product.MariaDb => new(null, await MariaDbInstance.StartNewAsync()),
            _ => new(null, await MariaDbInstance.StartMySqlAsync()),
        };
        await database.ExecuteAsync("CREATE TABLE sales (id int NOT NULL); CREATE INDEX of_order ON sales (id)");
        return database;
    }

    public Task ExecuteAsync(string sql) => _postgreSql?.ExecuteAsync(sql) ?? _mySql!.ExecuteAsync(sql);

    /// <summary>The first column of the result, or null if the server does not answer.</summary>
    public async Task<List<int>?> TryQueryAsync(string sql)
    {
        try
        {
            await using DbConnection connection = await _source.OpenConnectionAsync();
            return [.. await connection.QueryAsync<int>(sql)];
        }
        catch (Exception e) when (e is DbException or IOException or System.Net.Sockets.SocketException)
        {
            return null;
        }
    }

    public async Task<int?> TryCountPreparedAsync() =>
        (await TryQueryAsync(_postgreSql is null ? "XA RECOVER" : "SELECT 1 FROM pg_prepared_xacts"))?.Count;

    public Task KillAsync() => _postgreSql?.KillAsync() ?? _mySql!.KillAsync();

    public Task StartAsync() => _postgreSql?.StartAsync() ?? _mySql!.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await (_postgreSql?.DisposeAsync() ?? _mySql!.DisposeAsync());
    }
}
