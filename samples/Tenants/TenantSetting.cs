using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Npgsql;

namespace Tenants;

/// <summary>Sets a PostgreSQL setting whenever a context has opened its connection.</summary>
internal sealed class TenantSetting(string name, string value) : DbConnectionInterceptor
{
    public override void ConnectionOpened(DbConnection connection, ConnectionEndEventData eventData)
    {
        using DbCommand command = CommandOn(connection);
        command.ExecuteNonQuery();
    }

    public override async Task ConnectionOpenedAsync(
        DbConnection connection, ConnectionEndEventData eventData, CancellationToken cancellationToken = default)
    {
        await using DbCommand command = CommandOn(connection);
        await command.ExecuteNonQueryAsync(cancellationToken);
    }

    private DbCommand CommandOn(DbConnection connection)
    {
        DbCommand command = connection.CreateCommand();
        command.CommandText = "SELECT set_config(@name, @value, false)";
        command.Parameters.Add(new NpgsqlParameter("name", name));
        command.Parameters.Add(new NpgsqlParameter("value", value));
        return command;
    }
}
