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
/// needs quiet databases. A sign ends early if its log or its tag turns out to belong to a paused slot. A process that
/// keeps marks is judged by its <see cref="Footprint"/>s instead, so it counts only if it can reach two databases.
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

    /// <summary>The marks of the last look. They are not remembered, because each expires in its database.</summary>
    private (PausedDatabase Database, ProcessMark Mark, bool IsLive)[] _marks = [];

    /// <summary>Describes one sign in these databases, or returns null.</summary>
    public string? In(PausedDatabase[] read, FrozenLogs logs)
    {
        _signs.Where(one => setup.Time.NowMs() > one.Value.UntilMs || one.Value.IsOver(logs)).ToList()
            .ForEach(one => _signs.Remove(one.Key));
        if (logs.UnlistedOwner(read, setup) is { } slot)
        {
            return $"The owner of the slot {Printable.Of(slot.Node)} has not listed its one-phase databases.";
        }

        List<Footprint> footprints =
            [.. _marks.Where(one => one.IsLive && read.Contains(one.Database)).Select(one => FootprintOf(one, logs))];
        string? other = null;
        foreach (((DatabaseDefinition database, _), Sign sign) in
            _signs.Where(one => read.Any(database => database.Definition == one.Key.Database)))
        {
            // A process without a mark may lack the right to keep one. Its sessions can be seen only in PostgreSQL.
            if (sign.Process is { } process && (read.All(one => one.Statements.NamedSessions is not null)
                || _marks.Any(one => one.Mark.Process == process.Process && read.Contains(one.Database))))
            {
                footprints.Add(new(database.Name, process, IsPaused: false, sign.Text));
            }
            else
            {
                other ??= sign.Text;
            }
        }

        return Footprint.FirstSuspect([.. footprints])?.Text ?? other;
    }

    /// <summary>Returns the logs with a live mark whose transactions use only one of the databases.</summary>
    public HashSet<ulong> ConfinedLogs(FrozenLogs logs)
    {
        Footprint[] all = Array.ConvertAll(_marks, one => FootprintOf(one, logs));
        return [.. _marks.Where(one => one.IsLive).Select(one => one.Mark.Log)
            .Where(log => !logs.Has(log) && Footprint.IsConfined(log, all))];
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
                now => !branch.IsForeign && (!now.IsUncontrolled(branch)
                    || _marks.Any(one => one.IsLive && Explains(one.Mark, FrozenLogs.LogOf(branch)))));
        }
    }

    /// <summary>Reads the sessions, the marks and the recent decisions of each database.</summary>
    public async Task LookAsync(PausedDatabase[] read, FrozenLogs logs, bool isAfterPause, CancellationToken cancel)
    {
        List<string[]>[] results = await Task.WhenAll(read.Select(one => ReadAsync(one, logs, cancel)))
            .ConfigureAwait(false);
        Dictionary<DatabaseDefinition, HashSet<string>> before = isAfterPause ? new(_sessionsBefore) : [];
        _sessionsBefore.Clear();
        _marks = [.. read.Zip(results).SelectMany(one => one.Second.Where(row => row[0] is "live" or "expired")
            .Select(row => (one.First, ProcessMark.OfKey(Guid.Parse(row[1])), row[0] == "live")))];
        foreach ((PausedDatabase database, List<string[]> rows) in read.Zip(results))
        {
            NoteDecisions(database, rows.FindAll(row => row[0] is "commit" or "list"));
            _sessionsBefore[database.Definition] = [];
            foreach (string[] row in rows.Where(row => row[0] == "session"))
            {
                _sessionsBefore[database.Definition].Add(row[3]);
                bool hasChanged = before.GetValueOrDefault(database.Definition)?.Contains(row[3]) == false;
                NoteSession(database, row[1], hasWorked: row[2] != "idle" || hasChanged, logs);
            }
        }
    }

    /// <summary>The first column of each row says what the row is.</summary>
    private static async Task<List<string[]>> ReadAsync(
        PausedDatabase database, FrozenLogs logs, CancellationToken cancel)
    {
        SnapshotSql sql = database.Statements;
        string?[] queries =
        [
            sql.NamedSessions,
            database.HasDecisions ? sql.OtherDecisions(logs.Logs, OtherCoordinators.KeptMs / 1_000) : null,
            await database.MayHaveMarksAsync(cancel).ConfigureAwait(false) ? sql.Marks : null,
        ];
        return string.Join("; ", queries.OfType<string>()) is [_, ..] text
            ? await database.RepeatedRowsAsync(text, TextsOf, cancel).ConfigureAwait(false)
            : [];

        static string[] TextsOf(DbDataReader row) => [.. Enumerable.Range(0, row.FieldCount).Select(row.Text)];
    }

    /// <summary>True if the marks of the log's process show all its databases, so that no sign is needed.</summary>
    private static bool Explains(ProcessMark mark, ulong? log) =>
        mark.Log == log && !mark.Traits.HasFlag(MarkTraits.Incomplete);

    /// <summary>PgBouncer can append the client's address.</summary>
    [GeneratedRegex("^(?:ccr-manager (?<user>[^ ]+)(?: (?<tag>[0-9a-f]{16}))?|ccr (?<tag>[0-9a-f]{16}))(?: - .*)?$")]
    private static partial Regex SessionName();

    private Footprint FootprintOf((PausedDatabase Database, ProcessMark Mark, bool) found, FrozenLogs logs) => new(
        found.Database.Name, found.Mark,
        IsPaused: logs.Has(found.Mark.Log) || found.Mark.Tag == setup.Tag || logs.HasOwner(found.Mark.Tag),
        $"{found.Database.Name} has the mark of another Ccr application, whose log is elsewhere. A mark counts for up "
        + $"to a minute after a commit. {OtherCoordinators.Advice}");

    private void NoteDecisions(PausedDatabase database, List<string[]> rows)
    {
        ILookup<string, ulong> logs = rows.ToLookup(row => row[0], row => ulong.TryParse(
            row[1].Replace("-", "", StringComparison.Ordinal), NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture, out ulong log) ? log : 0);
        foreach (ulong log in logs["commit"].Except(logs["list"]))
        {
            Add(
                database, $"decisions {log}", "has recent decisions of an application whose log is elsewhere",
                now => now.Has(log) || _marks.Any(one => Explains(one.Mark, log)));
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
                now => tag.Length > 0 && now.HasOwner(tag), isOfOther ? OtherCoordinators.KeptMs : UnnamedKeptMs,
                ProcessMark.OfTag(tag));
        }
    }

    private void Add(
        PausedDatabase database, string source, string what, Func<FrozenLogs, bool> isOver,
        int keptMs = OtherCoordinators.KeptMs, ProcessMark? process = null) => _signs[(database.Definition, source)] =
            new Sign(
                $"{database.Name} {Printable.Of(what)}. Such a sign counts for up to ten minutes. "
                + OtherCoordinators.Advice,
                setup.Time.NowMs() + keptMs, isOver, process);

    private sealed record Sign(string Text, long UntilMs, Func<FrozenLogs, bool> IsOver, ProcessMark? Process);
}
