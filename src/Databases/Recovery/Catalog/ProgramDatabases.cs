using System.Data.Common;
using System.Net;

namespace Ccr.Resources.Databases;

/// <summary>
/// Takes a program's connection strings at its start. Otherwise a database is replaced only after a look into the old
/// one; but nobody can look with a mistyped address or an old password, and the program would never start again.
/// </summary>
internal static class ProgramDatabases
{
    private static readonly string[] Address = ["Host", "Port", "Database"];

    /// <summary>Changes the registry wherever that can lose no branch.</summary>
    public static void Take(
        IReadOnlyList<DatabaseDefinition> configured, DatabaseRegistry registry, DatabasesOptions options)
    {
        foreach (DatabaseDefinition now in configured.Except(registry.All))
        {
            DatabaseDefinition? before = registry.All.FirstOrDefault(one => one.Name == now.Name);
            if (before is null || registry.IsUnused(now.Name))
            {
                registry.Put(now);
                registry.AreUnused([now.Name], areUnused: true);
            }
            else if (before.Kind == now.Kind && HaveOneAddress(before, now, options.Drivers[now.Kind]))
            {
                registry.Put(now);
            }
        }

        foreach (string takenOut in registry.Configured.Except(options.Databases.Keys).Where(registry.IsUnused))
        {
            registry.Remove(takenOut);
        }
    }

    /// <summary>The parts of a connection string that say which database it leads to.</summary>
    public static string[] AddressOf(DatabaseDefinition database, DbProviderFactory driver)
    {
        DbConnectionStringBuilder settings = driver.CreateConnectionStringBuilder()!;
        settings.ConnectionString = database.Connection;
        string[] address = [.. Address.Select(word => $"{settings[word]}")];
        return address[^1].Length > 0 ? address : [.. address, $"{settings["Username"]}"]; // it may name one
    }

    /// <summary>True for a loopback address or a Unix socket, which means another server on each machine.</summary>
    public static bool IsLocal(string host) => host.ToUpperInvariant() is "" or "." or "LOCALHOST" or ['/' or '@', ..]
        || (IPAddress.TryParse(host, out IPAddress? address) && IPAddress.IsLoopback(address));

    public static bool HaveOneAddress(DatabaseDefinition one, DatabaseDefinition other, DbProviderFactory driver)
    {
        try
        {
            return AddressOf(one, driver).SequenceEqual(AddressOf(other, driver));
        }
        catch (ArgumentException)
        {
            return false; // it was written for another driver
        }
    }
}
