using System.Net;
using System.Text.Json;
using Ccr.CcrManager;
using Ccr.Client.Settings;

namespace Ccr.Resources.Databases;

/// <content>
/// The registry of a log in a cluster (ADR 0027). etcd holds each database's address in the place of its connection
/// string. Whoever runs the log uses its own connection string with that address. Without one, the definition has an
/// empty connection string, and the database is not served.
/// </content>
internal sealed partial class DatabaseRegistry
{
    /// <exception cref="IOException">The stored registry cannot be read.</exception>
    public static DatabaseRegistry OpenInCluster(
        INodeState state, string? file, bool isAdopted, DatabasesOptions options)
    {
        DatabaseRegistry? local = file is null || isAdopted ? null : Open(file);
        Content stored = Stored(state.Read) ?? new Content(0, [], []);
        DatabaseDefinition[] own = OwnOf(stored, file, options);
        Content content = state.Read(StateName) is null && local is not null ? local._content : stored with
        {
            Databases = [.. stored.Databases.Select(one =>
                local?.All.FirstOrDefault(mine => mine.Name == one.Name) ?? Resolve(one, own, file, options))],
        };
        return new DatabaseRegistry(state.PlaceOf(StateName), content) { _saveShared = Save };

        void Save(Content changed)
        {
            DatabaseDefinition[] usable = [.. changed.Databases.Where(one => one.Connection.Length > 0)];
            foreach (DatabaseDefinition added in options.AreOfProgram ? usable.Except(content.Databases) : [])
            {
                Admit(added, options.Definitions, options);
            }

            Content shared = changed with
            {
                Databases = [.. changed.Databases.Select(one => one.Connection.Length == 0
                    ? stored.Databases.First(old => old.Name == one.Name)
                    : new DatabaseDefinition(one.Name, one.Kind, AddressOf(one, file, options), "", ""))],
            };
            state.Write(StateName, JsonSerializer.SerializeToUtf8Bytes(shared, DatabaseRegistryForm.Default.Content));
            local?.Save(changed with { Databases = usable });
            content = changed;
        }
    }

    /// <summary>The databases of a slot that this process cannot serve, each with its address.</summary>
    public static string[] MissingInCluster(Func<string, byte[]?> state, string? file, DatabasesOptions options)
    {
        if (Stored(state) is not { } stored)
        {
            return [];
        }

        DatabaseDefinition[] own = OwnOf(stored, file, options);
        return [.. stored.Databases.Where(one => Resolve(one, own, file, options).Connection.Length == 0)
            .Select(one => $"{one.Name} ({one.Connection})")];
    }

    /// <summary>The databases of a slot. Those that this process cannot serve have no connection string.</summary>
    public static DatabaseDefinition[] AllInCluster(Func<string, byte[]?> state, string? file, DatabasesOptions options)
    {
        Content stored = Stored(state) ?? new Content(0, [], []);
        DatabaseDefinition[] own = OwnOf(stored, file, options);
        return [.. stored.Databases.Select(one => Resolve(one, own, file, options))];
    }

    private static Content? Stored(Func<string, byte[]?> state) => Stored(state, "A list of databases in etcd");

    private static DatabaseDefinition[] OwnOf(Content stored, string? file, DatabasesOptions options)
    {
        options.Added.Recall([.. stored.Databases.Select(one => one.Name).Except(options.Databases.Keys)]);
        return [.. options.Definitions, .. options.Added.All, .. file is null ? [] : Open(file).All];
    }

    /// <summary>
    /// Finds this process's own definition of a stored database. The driver is never taken from etcd, because that
    /// would load code.
    /// </summary>
    private static DatabaseDefinition Resolve(
        DatabaseDefinition stored, DatabaseDefinition[] own, string? file, DatabasesOptions options) =>
        own.OrderBy(one => one.Name != stored.Name)
            .FirstOrDefault(one => one.Kind == stored.Kind && AddressOf(one, file, options) == stored.Connection)
            is { } found
            ? found with { Name = stored.Name }
            : new DatabaseDefinition(stored.Name, stored.Kind, "", "", "");

    /// <summary>
    /// Returns a database's address for etcd. At a node, a local address includes the machine's name. For replicas it
    /// does not, because a local address is usually a sidecar there.
    /// </summary>
    private static string AddressOf(DatabaseDefinition database, string? file, DatabasesOptions options)
    {
        try
        {
            string[] parts = ProgramDatabases.AddressOf(
                database with { Connection = ConnectionUrl.ToConnectionString(database.Connection, database.Kind) },
                options.Drivers[database.Kind]);
            bool isLocal = ProgramDatabases.IsLocal(parts[0]);
            return string.Join('/', parts) + (isLocal && file is not null ? $" on {Dns.GetHostName()}" : "");
        }
        catch (Exception e) when (e is ArgumentException or KeyNotFoundException)
        {
            // The database has a custom driver, so only the same program or the same node can identify it.
            return file is null ? database.Name : $"{database.Name} of {file} on {Dns.GetHostName()}";
        }
    }
}
