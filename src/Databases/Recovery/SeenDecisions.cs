using System.Globalization;
using System.Text;
using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>
/// The decisions that the manager has read in deciding databases, so that it can end the other branches while these
/// are down, also after its own restart (ADR 0012). The file is never forced: a lost or damaged line only means that
/// the database is asked again.
/// </summary>
internal sealed class SeenDecisions
{
    private readonly HashSet<string> _lines = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();
    private readonly string _path;
    private readonly FailureLog _failures;

    /// <param name="path">Null: they are kept in memory only.</param>
    /// <param name="logger">Told when the file cannot be used.</param>
    public SeenDecisions(string? path, ILogger logger)
    {
        _path = path ?? "";
        _failures = DatabasesLog.FailuresOf("decisions", logger);
        Try(() => _lines.UnionWith(File.Exists(path) ? File.ReadLines(path).Where(line => line.Length > 0) : []));
    }

    /// <summary>All that is kept now, for <see cref="Forget"/>.</summary>
    public IReadOnlyList<string> All
    {
        get
        {
            lock (_lock)
            {
                return [.. _lines];
            }
        }
    }

    /// <summary>True: commit. Null: it was not seen.</summary>
    public bool? Of(DecisionPlace place)
    {
        lock (_lock)
        {
            return _lines.Contains(LineOf(place, true)) ? true : _lines.Contains(LineOf(place, false)) ? false : null;
        }
    }

    public void Add(DecisionPlace place, bool commits)
    {
        string line = LineOf(place, commits);
        lock (_lock)
        {
            if (_lines.Add(line))
            {
                // The line break comes first, so that a torn line takes no other with it.
                Try(() => File.AppendAllText(_path, "\n" + line));
                Try(() => FolderOwner.Take(_path));
            }
        }
    }

    /// <summary>Forgets those that no branch waits for.</summary>
    /// <param name="before"><see cref="All"/>, before every database was scanned.</param>
    /// <param name="prepared">The actions that those scans showed.</param>
    public void Forget(IReadOnlyList<string> before, IReadOnlySet<Guid> prepared)
    {
        string[] over =
            [.. before.Where(line => !(Guid.TryParse(line.Split(' ')[0], out Guid key) && prepared.Contains(key)))];
        if (over.Length == 0)
        {
            return;
        }

        lock (_lock)
        {
            _lines.ExceptWith(over);
            Try(() => Client.NodeLayout.WriteAddress(_path, string.Join('\n', _lines)));
        }
    }

    /// <summary>With its hash: damage must not turn a line into that of another action.</summary>
    private static string LineOf(DecisionPlace place, bool commits)
    {
        string text = string.Create(
            CultureInfo.InvariantCulture, $"{place.Action} {place.Decider:x} {(commits ? "commit" : "rollback")}");
        return $"{text} {StableHash.Of64(Encoding.ASCII.GetBytes(text)):x16}";
    }

    private void Try(Action use)
    {
        try
        {
            if (_path.Length > 0)
            {
                use();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _failures.Say($"{_path} cannot be used, so a restart asks the deciding databases again. {e.Message}");
        }
    }
}
