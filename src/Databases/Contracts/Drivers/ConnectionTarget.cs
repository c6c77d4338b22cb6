using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>The parts of a connection string that decide which tables and rows a statement reaches.</summary>
internal static class ConnectionTarget
{
    private static readonly string[] Keys = ["Host", "Server", "Port", "Database", "Search Path", "Options"];

    private static readonly string[] UserKeys = ["Username", "User ID", "Timezone"];

    private static readonly string[] Unrelated = ["Enlist", "Pool", "Timeout", "Password", "Application Name"];

    /// <summary>Equal for two strings that name one server, database, search path, user and time zone.</summary>
    /// <exception cref="ArgumentException">The driver cannot parse the connection string.</exception>
    public static string Of(DbProviderFactory driver, string? connectionString, bool withUser = true)
    {
        DbConnectionStringBuilder settings = driver.CreateConnectionStringBuilder()!;
        settings.ConnectionString = connectionString;
        return string.Join('\n', Keys.Concat(withUser ? UserKeys : []).Select(key =>
            (key, settings.TryGetValue(key, out object? value) ? $"{value}" : "") switch
            {
                ("Host" or "Server", "127.0.0.1") => "LOCALHOST",
                ("Host" or "Server", string host) => host is ['/', ..] ? host : host.ToUpperInvariant(),
                ("Port", "") => $"{settings[key]}",
                (_, string other) => other,
            }));
    }

    /// <summary>
    /// Like <see cref="Of"/>, for a driver whose keywords are unknown. Every keyword counts that could choose a
    /// database.
    /// </summary>
    public static string OfAny(DbProviderFactory driver, string? connectionString)
    {
        DbConnectionStringBuilder settings = driver.CreateConnectionStringBuilder() ?? [];
        settings.ConnectionString = connectionString;
        DbConnectionStringBuilder written = new() { ConnectionString = settings.ConnectionString };
        return string.Join('\n', written.Keys.Cast<string>()
            .Where(key => !Unrelated.Any(word => key.Contains(word, StringComparison.OrdinalIgnoreCase)))
            .Order(StringComparer.Ordinal).Select(key => $"{key}={written[key]}"));
    }
}
