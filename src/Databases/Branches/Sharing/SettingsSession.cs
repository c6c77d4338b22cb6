using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>A session, while one statement has exclusive use of it.</summary>
/// <param name="Connection">The driver's connection.</param>
/// <param name="Blocks">True for a synchronous caller, which must not depend on the thread pool.</param>
/// <param name="Cancellation">The statement's cancellation token.</param>
internal readonly record struct SettingsSession(DbConnection Connection, bool Blocks, CancellationToken Cancellation)
{
    /// <summary>Returns the values of all rows. The parameters are @ccr_0, @ccr_1 and so on.</summary>
    public async Task<object?[]> QueryAsync(string sql, params object?[] parameters)
    {
        using DbCommand command = XaConnection.CreateCommandOn(Connection);
        command.CommandText = sql;
        foreach (object? value in parameters)
        {
            DbParameter parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = ($"@ccr_{command.Parameters.Count}", value ?? DBNull.Value);
            command.Parameters.Add(parameter);
        }

        using DriverCancellation driver = new(Cancellation);
        return Blocks ? Read(command) : Read(await command.ExecuteReaderAsync(driver.Token).ConfigureAwait(false));
    }

    private static object?[] Read(DbCommand command) => Read(command.ExecuteReader());

    private static object?[] Read(DbDataReader reader)
    {
        using (reader)
        {
            List<object?> values = [];
            while (reader.Read())
            {
                values.AddRange(
                    Enumerable.Range(0, reader.FieldCount).Select(i => reader.IsDBNull(i) ? null : reader[i]));
            }

            return [.. values];
        }
    }
}
