using System.Text.Json;
using System.Text.Json.Serialization;
using Ccr.Os;
using Ccr.Protocol;
using Ccr.Transport;

namespace Ccr.Resources.Databases;

/// <summary>
/// The databases of a log, and the manual resolutions in them. Only the manager's user may read its file. Each change
/// is durable when it returns, and throws <see cref="IOException"/> if it cannot be saved.
/// </summary>
internal sealed partial class DatabaseRegistry
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly string _path;
    private readonly Lock _lock = new();
    private volatile Content _content;

    private DatabaseRegistry(string path, Content content) => (_path, _content) = (path, content);

    /// <summary>Where the answers of deciding databases are kept. Null: only in memory.</summary>
    public string? DecisionsFile { get; private init; }

    public IReadOnlyList<DatabaseDefinition> All =>
        [.. _content.Databases.OrderBy(one => one.Name, StringComparer.Ordinal)];

    /// <summary>What was done by hand and is not noted by the manager yet.</summary>
    public IReadOnlyList<ManualResolution> ByHand => _content.ByHand;

    /// <summary>Raised at each start, and durable: of two Servers of one name the later one counts (SEM-7).</summary>
    public long Incarnation => _content.Incarnation;

    /// <summary>Those that came from the configuration, by name.</summary>
    public IReadOnlyList<string> Configured => _content.Configured ?? [];

    /// <summary>Reads the file, where there is one.</summary>
    /// <exception cref="IOException">It cannot be read, or is none of ours.</exception>
    public static DatabaseRegistry Open(string path)
    {
        Content content = new(0, [], []);
        try
        {
            if (File.Exists(path))
            {
                string text = NodeFiles.ReadText(path);
                content = Checked(JsonSerializer.Deserialize(text, DatabaseRegistryForm.Default.Content));
            }
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(NotOurs(path), e);
        }
        catch (JsonException e)
        {
            throw new IOException(
                $"The list of this node's databases, {path}, cannot be read ({Printable.Clause(e.Message)}). Without "
                + "it prepared branches cannot be finished: correct or restore the file.");
        }

        return new DatabaseRegistry(path, content) { DecisionsFile = Path.Combine(FolderOf(path), "decisions") };
    }

    public long RaiseIncarnation() => Change(now => now with { Incarnation = now.Incarnation + 1 }).Incarnation;

    /// <summary>Adds a database, or replaces the one of its name.</summary>
    public void Put(DatabaseDefinition definition) => Change(now => now with
    {
        Databases = [.. now.Databases.Where(one => one.Name != definition.Name), definition],
        Identities = IdentitiesExcept(definition.Name),
    });

    /// <summary>The identity that the database had when it was last reached, or null.</summary>
    public string? IdentityOf(string name) => _content.Identities?.GetValueOrDefault(name);

    public void Reached(string name, string identity) => Change(now => IdentityOf(name) == identity ? null
        : now with { Identities = new(IdentitiesExcept(name)) { [name] = identity } });

    /// <summary>Removes databases, with their manual resolutions.</summary>
    public void Remove(params string[] names) => Change(now => now with
    {
        Databases = [.. now.Databases.Where(one => !names.Contains(one.Name))],
        ByHand = [.. now.ByHand.Where(one => !names.Contains(one.Database))],
        Configured = [.. Configured.Except(names)],
        Identities = IdentitiesExcept(names),
    });

    /// <summary>Records which are in the configuration, so that the next start sees which were removed.</summary>
    public void AreConfigured(IReadOnlyList<string> names) =>
        Change(now => names.ToHashSet().SetEquals(Configured) ? null : now with { Configured = [.. names] });

    /// <summary>True when nothing of this log can be prepared at a database, or wait for its decision.</summary>
    public bool IsUnused(string name) => _content.Unused?.Contains(name) == true;

    /// <summary>A database has to be recorded as used before a branch begins there.</summary>
    public void AreUnused(IReadOnlyList<string> names, bool areUnused) =>
        Change(now => names.All(name => IsUnused(name) == areUnused) ? null
            : now with { Unused = [.. (now.Unused ?? []).Except(names), .. areUnused ? names : []] });

    /// <summary>Records what an operator is about to do.</summary>
    public void Note(ManualResolution decision) => Change(now => now with { ByHand = [.. now.ByHand, decision] });

    public ManualResolution? Find(string database, Branch branch) =>
        _content.ByHand.FirstOrDefault(one => one.IsOf(database, branch));

    /// <summary>The manager has recorded the manual resolution, or has ordered the same.</summary>
    public void Forget(string database, Branch branch) => Change(now => Find(database, branch) is null ? null
        : now with { ByHand = [.. now.ByHand.Where(one => !one.IsOf(database, branch))] });

    private Dictionary<string, string> IdentitiesExcept(params string[] names) =>
        (_content.Identities ?? []).Where(one => !names.Contains(one.Key)).ToDictionary();

    /// <summary>The function returns null if nothing has to be saved.</summary>
    private Content Change(Func<Content, Content?> change)
    {
        lock (_lock)
        {
            if (change(_content) is { } changed)
            {
                Save(changed);
            }

            return _content;
        }
    }

    private void Save(Content content)
    {
        if (_saveShared is { } save)
        {
            save(content);
            _content = content;
            return;
        }

        byte[] text = JsonSerializer.SerializeToUtf8Bytes(content, DatabaseRegistryForm.Default.Content);
        try
        {
            Replace(text);
        }
        catch (UnauthorizedAccessException)
        {
            try
            {
                File.Delete(_path + ".new"); // root's, left by a crash: whoever owns the folder may delete it
                Replace(text);
            }
            catch (UnauthorizedAccessException e)
            {
                throw new IOException(NotOurs(_path), e);
            }
        }

        _content = content;
    }

    private void Replace(byte[] text)
    {
        if (!Platform.IsPortable)
        {
            DurableFile.Replace(_path, text, Private);
            return;
        }

        // No node runs here, and AddedDatabases can do without its file. So a power failure may lose this change.
        FileStreamOptions options = new() { Mode = FileMode.Create, Access = FileAccess.Write };
        options.UnixCreateMode = Private;
        using (FileStream file = new(_path + ".new", options))
        {
            file.Write(text);
            file.Flush(flushToDisk: true);
        }

        File.Move(_path + ".new", _path, overwrite: true);
    }

    /// <summary>A file that was edited by hand may leave out a driver and its path, but nothing else.</summary>
    private static Content Checked(Content? content)
    {
        Need(content?.Databases, "\"Databases\"");
        Need(content!.ByHand, "\"ByHand\"");
        foreach ((int index, DatabaseDefinition? one) in content.Databases.Index())
        {
            Need(one?.Name, $"the \"Name\" of database {index + 1}");
            Need(one!.Kind, $"the \"Kind\" of '{one.Name}'");
            Need(one.Connection, $"the \"Connection\" of '{one.Name}'");
        }

        foreach (ManualResolution? one in content.ByHand)
        {
            Need(one is { Database: { }, Name: { }, Action: { }, Branch: { }, Operator: { } } ? one : null,
                "a field of an entry in \"ByHand\"");
        }

        return content.Databases.CountBy(one => one.Name).FirstOrDefault(one => one.Value > 1).Key is { } twice
            ? throw new JsonException($"it has '{twice}' twice")
            : content with
            {
                Databases =
                    [.. content.Databases.Select(one => one with { Driver = one.Driver ?? "", Path = one.Path ?? "" })],
            };

        static void Need(object? value, string what)
        {
            if (value is null or "")
            {
                throw new JsonException($"{what} is missing; names are case-sensitive");
            }
        }
    }

    private static string FolderOf(string path) => Path.GetDirectoryName(Path.GetFullPath(path))!;

    private static string NotOurs(string path)
    {
        string how = Platform.IsWindows
            ? "in its Properties, under Security"
            : $"sudo chown --reference={ShellWord.Quoted(FolderOf(path))} {ShellWord.Quoted(path)}";
        return $"The list of this node's databases, {path}, is not readable and writable by the user "
            + $"{Environment.UserName}: give it to the directory's owner ({how}), and run the node as that user.";
    }

    /// <param name="Incarnation">See <see cref="DatabaseRegistry.Incarnation"/>.</param>
    /// <param name="Databases">The databases.</param>
    /// <param name="ByHand">What was done by hand.</param>
    /// <param name="Configured">Null in a file of an earlier version, which did not tell these from others.</param>
    /// <param name="Identities">What tells each from every other database; null in such a file.</param>
    /// <param name="Unused">See <see cref="IsUnused"/>. An earlier version drops it, which is safe.</param>
    internal sealed record Content(
        long Incarnation, IReadOnlyList<DatabaseDefinition> Databases, IReadOnlyList<ManualResolution> ByHand,
        IReadOnlyList<string>? Configured = null, Dictionary<string, string>? Identities = null,
        IReadOnlyList<string>? Unused = null);
}

/// <summary>The form of the file, made when Ccr is built: a manager without a compiler reads it too.</summary>
[JsonSourceGenerationOptions(WriteIndented = true)]
[JsonSerializable(typeof(DatabaseRegistry.Content))]
internal sealed partial class DatabaseRegistryForm : JsonSerializerContext;
