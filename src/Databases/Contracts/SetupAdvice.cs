using System.Data.Common;
using Ccr.Protocol;

namespace Ccr.Resources.Xa;

/// <summary>Builds the command that prints a DBA's setup script, for messages about missing tables or rights.</summary>
internal static class SetupAdvice
{
    /// <summary>The privileges with which Ccr reads the positions of replicas.</summary>
    public const string OfMariaDbReplicas = "BINLOG MONITOR, REPLICA MONITOR, REPLICATION MASTER ADMIN";

    /// <inheritdoc cref="OfMariaDbReplicas"/>
    public const string OfMySqlReplicas = "REPLICATION CLIENT, REPLICATION SLAVE";

    /// <summary>The keywords for the user in the connection strings of Npgsql and MySqlConnector.</summary>
    private static readonly string[] UserKeywords = ["Username", "User ID", "UserId", "UID", "User", "User Name"];

    public static string SqlCommandOfPostgreSql(string role) => SqlCommandOf("postgresql", role);

    /// <summary>It sends no query, because the connection may be in a failed transaction.</summary>
    public static string SqlCommandOfConnection(DbConnection connection, bool isMySql)
    {
        string engine = !isMySql ? "postgresql"
            : connection.ServerVersion.Contains("MariaDB", StringComparison.OrdinalIgnoreCase) ? "mariadb"
            : "mysql";
        DbConnectionStringBuilder settings = new() { ConnectionString = connection.ConnectionString };
        string? keyword = Array.Find(UserKeywords, settings.ContainsKey);
        return SqlCommandOf(engine, keyword is null ? "USER" : $"{settings[keyword]}");
    }

    private static string SqlCommandOf(string engine, string user) =>
        $"ccrctl sql {engine} --user {ShellWord.Quoted(user)}";
}
