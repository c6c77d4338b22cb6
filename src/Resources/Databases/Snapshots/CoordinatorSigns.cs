using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Looks for signs of a coordinator that a pause does not stop, and remembers them (ADR 0039). After a sign, a snapshot
/// needs quiet databases. A sign ends early if its log or its tag turns out to belong to a paused slot.
/// </summary>
internal sealed partial class CoordinatorSigns(SnapshotSetup setup)
{
    /// <summary>
    /// How long a session counts as a sign if it names no other application. Its tag may belong to a replica that is
    /// starting or stopping.
    /// </summary>
    private const int UnnamedKeptMs = 5_000;

    private readonly Dictionary<(DatabaseDefinition Database, string Source), Sign> _signs = [];

    /// <summary>The sessions with Ccr's names before the pause, each with the time of its last statement.</summary>
    private readonly Dictionary<DatabaseDefinition, HashSet<string>> _sessionsBefore = [];

    /// <summary>Describes one sign in these databases, or returns null.</summary>
    public string? In(PausedDatabase[] read, FrozenLogs logs)
    {
        _signs.Where(one => setup.Time.NowMs() > one.Value.UntilMs || one.Value.IsPausedBy(logs)).ToList()
            .ForEach(one => _signs.Remove(one.Key));
        return logs.OldReplica(read, setup) is { } slot
            ? $"The replica {Printable.Of(slot.Node)} may be of release 0.3.0 or earlier."
            : _signs.FirstOrDefault(one => read.Any(database => database.Definition == one.Key.Database)).Value?.Text;
    }

    /// <summary>
    /// Records a branch that is a sign. Branches without the log are left out, because a paused table decides them.
    /// </summary>
    public void Note(PausedDatabase database, PreparedBranch branch, FrozenLogs logs)
    {
        if (branch.IsForeign ? !(branch.Age?.TotalMilliseconds > OtherCoordinators.KeptMs)
            : logs.IsUncontrolled(branch) && branch.Managed?.DeciderOrigin is null)
        {
            Add(
                database, $"branch {FrozenLogs.LogOf(branch)}", $"has had the prepared branch {branch.NativeName}",
                now => !branch.IsForeign && !now.IsUncontrolled(branch));
        }
    }

    /// <summary>Reads the sessions and the recent decisions, with one round trip to each database.</summary>
    public async Task LookAsync(PausedDatabase[] read, FrozenLogs logs, bool isAfterPause, CancellationToken cancel)
    {
        List<string[]>[] results = await Task.WhenAll(read.Select(one => ReadAsync(one, logs, cancel)))
            .ConfigureAwait(false);
        Dictionary<DatabaseDefinition, HashSet<string>> before = isAfterPause ? new(_sessionsBefore) : [];
        _sessionsBefore.Clear();
        foreach ((PausedDatabase database, List<string[]> rows) in read.Zip(results))
        {
            NoteDecisions(database, rows.FindAll(row => row.Length == 2));
            _sessionsBefore[database.Definition] = [];
            foreach (string[] row in rows.Where(row => row.Length == 3))
            {
                _sessionsBefore[database.Definition].Add(row[2]);
                bool hasChanged = before.GetValueOrDefault(database.Definition)?.Contains(row[2]) == false;
                NoteSession(database, row[0], hasWorked: row[1] != "idle" || hasChanged, logs);
            }
        }
    }

    private static Task<List<string[]>> ReadAsync(PausedDatabase database, FrozenLogs logs, CancellationToken cancel)
    {
        SnapshotSql sql = database.Statements;
        string?[] queries = [sql.NamedSessions, database.HasDecisions ? OtherDecisions(sql, logs) : null];
        return string.Join("; ", queries.OfType<string>()) is [_, ..] text
            ? database.AskAsync(connection => Sql.RowsAsync(connection, text, TextsOf, default), cancel)
            : Task.FromResult<List<string[]>>([]);

        static string[] TextsOf(DbDataReader row) => [.. Enumerable.Range(0, row.FieldCount).Select(row.Text)];
    }

    /// <summary>
    /// Returns the log of each recent commit that is not a paused log's. A commit's key begins with its log. The key of
    /// a row of <see cref="DatabaseLists"/> has the log identity of a transaction without the log in the next six
    /// bytes. The ranges between the paused logs keep the query from reading the application's own decisions.
    /// </summary>
    private static string OtherDecisions(SnapshotSql sql, FrozenLogs logs)
    {
        (Guid First, Guid Last)[] own = [.. logs.Logs.Order().Select(AssistedName.RangeOf)];
        IEnumerable<string> gaps = own.Select(one => one.Last).Prepend(Guid.Empty)
            .Zip(own.Select(one => one.First).Append(Guid.AllBitsSet))
            .Select(gap => $"(action > '{gap.First}' AND action < '{gap.Second}')");
        return "SELECT DISTINCT CASE WHEN committed THEN 'commit' ELSE 'list' END, "
            + "CASE WHEN committed THEN substr(concat(action, ''), 1, 13) ELSE substr(concat(action, ''), 15, 14) END "
            + $"FROM {sql.Decisions} WHERE ({string.Join(" OR ", gaps)}) AND (NOT committed OR {sql.IsRecent})";
    }

    /// <summary>PgBouncer can append the client's address.</summary>
    [GeneratedRegex("^(?:ccr-manager (?<user>[^ ]+)(?: (?<tag>[0-9a-f]{16}))?|ccr (?<tag>[0-9a-f]{16}))(?: - .*)?$")]
    private static partial Regex SessionName();

    private void NoteDecisions(PausedDatabase database, List<string[]> rows)
    {
        ILookup<string, ulong> logs = rows.ToLookup(row => row[0], row => ulong.TryParse(
            row[1].Replace("-", "", StringComparison.Ordinal), NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture, out ulong log) ? log : 0);
        foreach (ulong log in logs["commit"].Except(logs["list"]))
        {
            Add(
                database, $"decisions {log}", "has recent decisions of an application whose log is elsewhere",
                now => now.Has(log));
        }
    }

    /// <summary>
    /// Records a session that is a sign. Only a manager with a directory log has no tag. A pooler keeps the name of a
    /// replica that has stopped, so an idle session counts only if it names another application.
    /// </summary>
    private void NoteSession(PausedDatabase database, string name, bool hasWorked, FrozenLogs logs)
    {
        Match match = SessionName().Match(name);
        string tag = match.Groups["tag"].Value;
        if (!match.Success || (tag.Length > 0 && (tag == setup.Tag || logs.HasOwner(tag))))
        {
            return;
        }

        bool isOfOther = tag.Length == 0 || (NodeName.TryParse(match.Groups["user"].Value, out NodeName node)
            && SlotNames.ApplicationOf(node) is not null && !logs.HasApplicationOf(node));
        if (isOfOther || hasWorked)
        {
            Add(
                database, $"session {tag} {isOfOther}", $"has had the session '{name}', whose log is elsewhere",
                now => tag.Length > 0 && now.HasOwner(tag), isOfOther ? OtherCoordinators.KeptMs : UnnamedKeptMs);
        }
    }

    private void Add(
        PausedDatabase database, string source, string what, Func<FrozenLogs, bool> isPausedBy,
        int keptMs = OtherCoordinators.KeptMs) => _signs[(database.Definition, source)] =
            new Sign(
                $"{database.Name} {Printable.Of(what)}. Such a sign counts for up to ten minutes. "
                + OtherCoordinators.Advice,
                setup.Time.NowMs() + keptMs, isPausedBy);

    private sealed record Sign(string Text, long UntilMs, Func<FrozenLogs, bool> IsPausedBy);
}
