using System.Text.Json;
using Ccr.CcrManager;

namespace Ccr.Resources.Databases;

/// <content>The registry of a log in a shared store (ADR 0021). It holds no connection strings.</content>
internal sealed partial class DatabaseRegistry
{
    public const string StateName = "databases";

    private Action<Content>? _saveShared;

    /// <summary>Reads a slot's registry, for a program that has all of the slot's databases.</summary>
    /// <param name="state">The slot.</param>
    /// <param name="options">The program's databases.</param>
    /// <param name="listed">Called with the registry's databases now, and before each write.</param>
    /// <exception cref="IOException">The stored registry cannot be read.</exception>
    public static DatabaseRegistry Open(
        INodeState state, DatabasesOptions options, Action<IReadOnlyList<DatabaseDefinition>> listed)
    {
        DatabaseDefinition[] configured = options.Definitions, own = [.. configured, .. options.Added.All];
        Content content = Stored(state.Read, $"The value {state.PlaceOf(StateName)}") ?? new Content(0, [], []);
        DatabaseDefinition[] known = [.. content.Databases.Select(
            stored => own.FirstOrDefault(one => one.Name == stored.Name)
                ?? throw new IOException($"This program has no connection string for the database {stored.Name}."))];
        content = content with { Databases = known };
        listed(known);
        return new DatabaseRegistry(state.PlaceOf(StateName), content) { _saveShared = Save };

        // The slot's list of databases is written together with this value.
        void Save(Content changed)
        {
            foreach (DatabaseDefinition database in changed.Databases.Except(content.Databases))
            {
                Admit(database, configured, options);
            }

            listed(changed.Databases);
            Write(state, changed);
            foreach (string name in content.Databases.Select(one => one.Name)
                .Except(changed.Databases.Select(one => one.Name)))
            {
                options.Added.Remove(name);
            }

            content = changed;
        }
    }

    /// <summary>
    /// Reads a slot's registry for a program with other databases. A database that the program lacks gets no connection
    /// string.
    /// </summary>
    /// <param name="state">The slot.</param>
    /// <param name="found">The program's databases, by their names in the slot.</param>
    /// <exception cref="IOException">The stored registry cannot be read.</exception>
    public static DatabaseRegistry Open(INodeState state, IReadOnlyDictionary<string, DatabaseDefinition> found)
    {
        Content content = Stored(state.Read, $"The value {state.PlaceOf(StateName)}") ?? new Content(0, [], []);
        DatabaseDefinition[] known = [.. content.Databases.Select(stored => found.GetValueOrDefault(stored.Name)
            is { } own ? own with { Name = stored.Name, OwnName = own.Name } : stored with { Connection = "" })];
        return new DatabaseRegistry(state.PlaceOf(StateName), content with { Databases = known })
        {
            _saveShared = changed => Write(state, changed),
        };
    }

    private static void Write(INodeState state, Content content) => state.Write(
        StateName, JsonSerializer.SerializeToUtf8Bytes(
            content with { Databases = [.. content.Databases.Select(one => one with { Connection = "" })] },
            DatabaseRegistryForm.Default.Content));

    private static Content? Stored(Func<string, byte[]?> state, string subject)
    {
        try
        {
            return state(StateName) is { } text
                ? JsonSerializer.Deserialize(text, DatabaseRegistryForm.Default.Content) ?? throw new JsonException()
                : null;
        }
        catch (Exception e) when (e is JsonException or FormatException)
        {
            throw new IOException($"{subject} cannot be read. {e.Message}", e);
        }
    }

    private static void Admit(
        DatabaseDefinition database, IReadOnlyList<DatabaseDefinition> configured, DatabasesOptions options)
    {
        if (configured.FirstOrDefault(one => one.Name == database.Name) is not { } own)
        {
            options.Added.Add(database);
        }
        else if (own != database && (own.Kind != database.Kind
            || !ProgramDatabases.HaveOneAddress(own, database, options.Drivers[own.Kind])))
        {
            throw new IOException(
                $"The program's configuration has another database named {database.Name}, and other replicas would "
                + "recover that one. Give this one another name.");
        }
    }
}
