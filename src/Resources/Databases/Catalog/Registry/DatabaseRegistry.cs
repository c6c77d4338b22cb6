using System.Text.Json;
using System.Text.Json.Serialization;
using Ccr.Protocol;
using Ccr.Transport;

namespace Ccr.Resources.Databases;

/// <summary>
/// The databases of a node and what was done there by hand, in one file for the manager's user alone. A change is
/// durable before anybody acts on it.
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

    /// <summary>The databases, by name.</summary>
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
                content = JsonSerializer.Deserialize(text, DatabaseRegistryForm.Default.Content)
                    ?? throw new JsonException("it is empty");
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
                + "it prepared branches cannot be finished: restore the file.", e);
        }

        return new DatabaseRegistry(path, content) { DecisionsFile = Path.Combine(FolderOf(path), "decisions") };
    }

    /// <summary>The next incarnation, durable.</summary>
    /// <exception cref="IOException">It could not be saved.</exception>
    public long RaiseIncarnation()
    {
        lock (_lock)
        {
            Save(_content with { Incarnation = _content.Incarnation + 1 });
            return _content.Incarnation;
        }
    }

    /// <summary>Adds a database, or replaces the one of its name.</summary>
    /// <exception cref="IOException">It could not be saved.</exception>
    public void Put(DatabaseDefinition definition)
    {
        lock (_lock)
        {
            Save(_content with
            {
                Databases = [.. _content.Databases.Where(one => one.Name != definition.Name), definition],
                Identities = With(definition.Name, null),
            });
        }
    }

    /// <summary>What told a database from every other one when it was last reached; null: it never was.</summary>
    public string? IdentityOf(string name) => _content.Identities?.GetValueOrDefault(name);

    /// <summary>It was reached, and is this one.</summary>
    /// <exception cref="IOException">It could not be saved.</exception>
    public void Reached(string name, string identity)
    {
        lock (_lock)
        {
            if (_content.Identities?.GetValueOrDefault(name) != identity)
            {
                Save(_content with { Identities = With(name, identity) });
            }
        }
    }

    /// <summary>Takes databases out, with what was done there by hand: nobody can be told of it any more.</summary>
    /// <exception cref="IOException">It could not be saved.</exception>
    public void Remove(params string[] names)
    {
        lock (_lock)
        {
            Save(_content with
            {
                Databases = [.. _content.Databases.Where(one => !names.Contains(one.Name))],
                ByHand = [.. _content.ByHand.Where(one => !names.Contains(one.Database))],
                Configured = [.. (_content.Configured ?? []).Except(names)],
                Identities = (_content.Identities ?? []).Where(one => !names.Contains(one.Key)).ToDictionary(),
            });
        }
    }

    /// <summary>Which of them stand in the configuration: what is missing there later was taken out.</summary>
    /// <exception cref="IOException">It could not be saved.</exception>
    public void AreConfigured(IReadOnlyList<string> names)
    {
        lock (_lock)
        {
            if (!names.ToHashSet(StringComparer.Ordinal).SetEquals(_content.Configured ?? []))
            {
                Save(_content with { Configured = [.. names] });
            }
        }
    }

    /// <summary>True when nothing of this log can be prepared at a database, or wait for its decision.</summary>
    public bool IsUnused(string name) => _content.Unused?.Contains(name) == true;

    /// <summary>Durable before anybody works in them.</summary>
    /// <exception cref="IOException">It could not be saved.</exception>
    public void AreUnused(IReadOnlyList<string> names, bool areUnused)
    {
        lock (_lock)
        {
            if (names.Any(name => IsUnused(name) != areUnused))
            {
                Save(_content with { Unused = [.. (_content.Unused ?? []).Except(names), .. areUnused ? names : []] });
            }
        }
    }

    /// <summary>What an operator is about to do, durable before it is done.</summary>
    /// <exception cref="IOException">It could not be saved: then it is not done.</exception>
    public void Note(ManualResolution decision)
    {
        lock (_lock)
        {
            Save(_content with { ByHand = [.. _content.ByHand, decision] });
        }
    }

    /// <summary>What was decided by hand about a branch, or null.</summary>
    public ManualResolution? Find(string database, Branch branch) =>
        _content.ByHand.FirstOrDefault(one => one.IsOf(database, branch));

    /// <summary>The manager has noted it, or it was what the manager orders anyway.</summary>
    /// <exception cref="IOException">It could not be saved.</exception>
    public void Forget(string database, Branch branch)
    {
        lock (_lock)
        {
            ManualResolution[] left = [.. _content.ByHand.Where(one => !one.IsOf(database, branch))];
            if (left.Length < _content.ByHand.Count)
            {
                Save(_content with { ByHand = left });
            }
        }
    }

    private Dictionary<string, string> With(string name, string? identity)
    {
        Dictionary<string, string> all = new(_content.Identities ?? [], StringComparer.Ordinal);
        all.Remove(name);
        if (identity is not null)
        {
            all.Add(name, identity);
        }

        return all;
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

    private void Replace(byte[] text) => Os.DurableFile.Replace(_path, text, Private);

    private static string FolderOf(string path) => Path.GetDirectoryName(Path.GetFullPath(path))!;

    private static string NotOurs(string path)
    {
        string how = OperatingSystem.IsWindows()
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
