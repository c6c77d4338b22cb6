using Ccr.Client.Settings;
using Microsoft.Extensions.Configuration;
using Npgsql;

namespace Ccr.Sidecar.Hosting;

/// <summary>A standby in "Sidecar:Replicas". Ordinary sessions run there, and transactions at its primary.</summary>
/// <param name="Name">The name that drivers give as their database.</param>
/// <param name="Primary">The name of its database in Ccr:Databases.</param>
/// <param name="Connection">What differs from the primary's connection string, such as the host.</param>
internal sealed record ReplicaOptions(string Name, string Primary, NpgsqlConnectionStringBuilder Connection)
{
    private static readonly string[] Names = [nameof(Primary), nameof(Connection)];

    /// <exception cref="ArgumentException">A setting is wrong. The message says what to do.</exception>
    public static ReplicaOptions Read(IConfigurationSection section)
    {
        if (section.GetChildren().FirstOrDefault(one => !Names.Contains(one.Key, StringComparer.OrdinalIgnoreCase))
            is { } unknown)
        {
            throw new ArgumentException(SettingShape.NoSetting(unknown.Path, Names));
        }

        string primary = section[nameof(Primary)]?.Trim() is [_, ..] name
            ? name
            : throw new ArgumentException($"Set {section.Path}:Primary to the name of a database in Ccr:Databases.");
        return Parse(section[nameof(Connection)]) is { Host: [_, ..] host } connection && !host.Contains(',')
            ? new(section.Key, primary, connection)
            : throw new ArgumentException(
                $"{section.Path}:Connection must name one server, such as Host=standby;Port=5432.");
    }

    /// <summary>Npgsql's error could quote a password.</summary>
    private static NpgsqlConnectionStringBuilder? Parse(string? text)
    {
        try
        {
            return new(text);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }
}
