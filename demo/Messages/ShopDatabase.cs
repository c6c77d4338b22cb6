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

/// <summary>A database and its server. Its table "sales" has no key, so that a repeated order would show.</summary>
public sealed class ShopDatabase : IAsyncDisposable
{
    private const string Table = "CREATE TABLE sales (id int NOT NULL); CREATE INDEX of_order ON sales (id)";

    private readonly bool _ownsServer;
    private readonly PostgreSqlCluster? _postgreSql;
    private readonly MariaDbInstance? _mySql;
    private readonly DbDataSource _source;

    private ShopDatabase(PostgreSqlCluster? postgreSql, MariaDbInstance? mySql, string? name = null)
    {
        (_postgreSql, _mySql, _ownsServer) = (postgreSql, mySql, name is null);
        ConnectionString = postgreSql?.TcpConnectionString(name ?? "postgres")
            ?? $"Server=127.0.0.1;Port={mySql!.Port};User ID=root;Database={name ?? "test"}";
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
        await database.ExecuteAsync(Table);
        return database;
    }

    /// <summary>Another database on the same server.</summary>
    public async Task<ShopDatabase> AddAsync(string name)
    {
        await ExecuteAsync($"CREATE DATABASE {name}");
        await (_postgreSql?.ExecuteAsync(Table, name) ?? _mySql!.ExecuteAsync(Table, name));
        return new ShopDatabase(_postgreSql, _mySql, name);
    }

    /// <summary>Executes statements in the server's first database.</summary>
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
        await (!_ownsServer ? default : _postgreSql?.DisposeAsync() ?? _mySql!.DisposeAsync());
    }
}
