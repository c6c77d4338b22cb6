using System.Globalization;
using System.Net;
using System.Reflection;
using Microsoft.Data.SqlClient;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace Ccr.DatabaseConformance;

/// <summary>What the suite must know about a kind of database.</summary>
internal sealed record Engine(DbProviderFactory Driver, Func<CcrBuilder, string, string, CcrBuilder> Add)
{
    public static Engine PostgreSql { get; } =
        new(NpgsqlFactory.Instance, (ccr, name, text) => ccr.AddOnePhasePostgreSql(name, text));

    /// <summary>Statements after which this engine has rolled the transaction back. {0} repeats an INSERT.</summary>
    public string[] Rollbacks { get; private init; } = [];

    /// <param name="kind">A known engine, or the path of an assembly with a dialect like Firebird's.</param>
    public static Engine Of(string kind) => kind.ToUpperInvariant() switch
    {
        "POSTGRESQL" => PostgreSql,
        "SQLITE" => new(SqliteFactory.Instance, (ccr, name, text) => ccr.AddSqlite(name, text))
        {
            Rollbacks = ["INSERT OR ROLLBACK INTO ccr_conformance SELECT id FROM ccr_conformance"],
        },
        "SQLSERVER" => new(SqlClientFactory.Instance, (ccr, name, text) => ccr.AddSqlServer(name, text))
        {
            Rollbacks =
            [
                "SELECT CAST('x' AS int)", "SET XACT_ABORT ON; {0}", "ROLLBACK; BEGIN TRANSACTION",
                "SET XACT_ABORT ON; BEGIN TRY {0} END TRY BEGIN CATCH END CATCH",
            ],
        },
        "FIREBIRD" => In(typeof(FirebirdDialect).Assembly),
        _ => File.Exists(kind) ? In(Assembly.LoadFrom(kind)) : throw new ArgumentException(
            $"'{kind}' is neither sqlserver, sqlite, postgresql or firebird, nor the path of an assembly."),
    };

    /// <summary>The server's address, or null if the connection string has no port.</summary>
    public DnsEndPoint? AddressOf(string connectionString)
    {
        DbConnectionStringBuilder settings = Parse(connectionString);
        if (settings is SqlConnectionStringBuilder sql)
        {
            string[] parts = sql.DataSource.Replace("tcp:", "", StringComparison.OrdinalIgnoreCase).Split(',');
            string host = parts[0].Split('\\')[0].Trim();
            return parts is [var only] && only.Contains('\\', StringComparison.Ordinal)
                ? throw new ArgumentException("Give the TCP port of a named instance: Server=HOST,PORT.")
                : new(host is "." or "(local)" ? "localhost" : host, Number(parts.ElementAtOrDefault(1) ?? "1433"));
        }

        object? port = settings.GetType().GetProperty("Port")?.GetValue(settings);
        return port is null ? null : new($"{HostOf(settings).GetValue(settings)}", Number(port));
    }

    /// <summary>The connection string that reaches the server through a proxy on this machine.</summary>
    public string Through(Proxy? proxy, string connectionString)
    {
        DbConnectionStringBuilder settings = Parse(connectionString);
        if (settings is SqlConnectionStringBuilder sql)
        {
            sql.HostNameInCertificate = sql.HostNameInCertificate is { Length: > 0 } name ? name : proxy!.Server.Host;
            sql.DataSource = $"tcp:127.0.0.1,{proxy!.Port}";
        }
        else if (proxy is not null)
        {
            PropertyInfo port = settings.GetType().GetProperty("Port")!;
            port.SetValue(settings, Convert.ChangeType(proxy.Port, port.PropertyType, CultureInfo.InvariantCulture));
            HostOf(settings).SetValue(settings, "127.0.0.1");
        }

        return settings.ConnectionString;
    }

    /// <summary>Executes a statement without Ccr, in a new session. Returns its first value, or 0.</summary>
    public async Task<int> ExecuteAsync(string connectionString, string sql)
    {
        DbConnectionStringBuilder settings = Parse(connectionString);
        settings.GetType().GetProperty("Pooling")?.SetValue(settings, false);
        await using DbDataSource source = Driver.CreateDataSource(settings.ConnectionString);
        await using DbCommand command = source.CreateCommand(sql);
        return Number(await command.ExecuteScalarAsync());
    }

    private static int Number(object? value) => Convert.ToInt32(value, CultureInfo.InvariantCulture);

    private static PropertyInfo HostOf(DbConnectionStringBuilder settings) =>
        new[] { "Host", "Server", "DataSource" }.Select(settings.GetType().GetProperty).First(p => p is not null)!;

    private static Engine In(Assembly assembly) =>
        assembly.ExportedTypes.Where(type => type.IsSubclassOf(typeof(DecisionDialect))).ToArray() is [var dialect]
        && dialect.GetProperty(nameof(FirebirdDialect.Driver))?.GetValue(null) is DbProviderFactory driver
            ? new(driver, (ccr, name, text) => ccr.AddDatabase(
                name, driver.CreateDataSource(text), (DecisionDialect)Activator.CreateInstance(dialect)!))
            : throw new ArgumentException(
                $"{assembly.Location} needs one public DecisionDialect, with a static DbProviderFactory Driver.");

    private DbConnectionStringBuilder Parse(string connectionString)
    {
        DbConnectionStringBuilder settings = Driver.CreateConnectionStringBuilder() ?? [];
        settings.ConnectionString = connectionString;
        return settings;
    }
}
