using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>How one database product changes, reads and restores the settings of a session.</summary>
internal abstract class SettingsSql
{
    /// <summary>True if writing null restores a setting's default, so that it need not be read beforehand.</summary>
    public virtual bool CanReset => false;

    /// <summary>Adds the settings that a statement may change. A name too many costs only time.</summary>
    public abstract void FindChanges(string sql, DbParameterCollection parameters, ref List<string>? names);

    /// <summary>The settings that may change without being named in a statement, for example in a function.</summary>
    public virtual ValueTask<string[]> IndirectAsync(XaDatabase database, SettingsSession session) => new([]);

    /// <summary>True if one of those differs from its default, in a session that has no transaction.</summary>
    public virtual ValueTask<bool> HasIndirectChangesAsync(XaDatabase database, SettingsSession session) => default;

    /// <summary>The current values, in the order of the names.</summary>
    public abstract Task<object?[]> ReadAsync(SettingsSession session, string[] names);

    /// <summary>Gives the named settings the values that they have in <paramref name="wanted"/>.</summary>
    public abstract Task WriteAsync(SettingsSession session, string[] names, Dictionary<string, object?> wanted);
}

/// <summary>A branch's session during a statement's turn.</summary>
/// <param name="Connection">The driver's connection.</param>
/// <param name="Blocks">True for a synchronous caller, which must not depend on the thread pool.</param>
/// <param name="Cancellation">That of the statement.</param>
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

        return Blocks ? Read(command) : Read(await command.ExecuteReaderAsync(Cancellation).ConfigureAwait(false));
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
