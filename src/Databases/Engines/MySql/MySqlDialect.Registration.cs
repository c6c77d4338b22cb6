using System.Buffers;
using System.Data.Common;

namespace Ccr.Resources.Xa;

public sealed partial class MySqlDialect
{
    private static readonly Version MariaDbMin = new(10, 5);
    private static readonly SearchValues<char> VersionLetters = SearchValues.Create("0123456789.");
    private static readonly Version MySqlMin = new(8, 0, 30);

    private const string NoRecoverRight = "The user lacks the privilege XA_RECOVER_ADMIN, so it sees no prepared "
        + "branches. GRANT XA_RECOVER_ADMIN ON *.* TO it.";

    /// <inheritdoc/>
    public override async Task<IReadOnlyList<RegistrationFinding>> CheckAtRegistrationAsync(
        DbConnection connection, int branches, CancellationToken cancel = default)
    {
        // The limit cuts the result of SHOW, too. The connection may be the application's, so it is set back.
        List<string> limit = await Sql.RowsAsync(
            connection, "SELECT @@session.sql_select_limit LIMIT 1", static r => r.Text(0), cancel)
            .ConfigureAwait(false);
        await Sql.ExecuteAsync(connection, $"SET SESSION sql_select_limit = {NoLimit}", cancel).ConfigureAwait(false);
        IReadOnlyList<RegistrationFinding> findings = await CheckAsync(connection, cancel).ConfigureAwait(false);
        await Sql.ExecuteAsync(connection, $"SET SESSION sql_select_limit = {limit[0]}", cancel).ConfigureAwait(false);
        return findings;
    }

    private static async Task<IReadOnlyList<RegistrationFinding>> CheckAsync(
        DbConnection connection, CancellationToken cancel)
    {
        bool isMariaDb = IsMariaDb(connection);
        List<RegistrationFinding> findings = [];
        string version = NumberIn(connection.ServerVersion);
        if (!Version.TryParse(version, out Version? number) || number < (isMariaDb ? MariaDbMin : MySqlMin))
        {
            findings.Add(new(true, isMariaDb
                ? $"This is MariaDB {version}, and before {MariaDbMin} a prepared branch is lost when its connection "
                    + $"ends. Use MariaDB {MariaDbMin} or later."
                : $"This is MySQL {version}, and before {MySqlMin} a prepared branch can be lost when the server "
                    + $"crashes. Use MySQL {MySqlMin} or later, or MariaDB {MariaDbMin} or later."));
        }

        Dictionary<string, string> settings = (await Sql.RowsAsync(
            connection,
            "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('innodb_flush_log_at_trx_commit', 'sync_binlog', 'log_bin', "
            + "'wsrep_on', 'read_only', 'binlog_storage_engine', 'performance_schema')",
            static r => (Name: r.Text(0), Value: r.Text(1)), cancel).ConfigureAwait(false))
            .ToDictionary(s => s.Name, s => s.Value, StringComparer.OrdinalIgnoreCase);
        findings.AddRange(Findings(settings, isMariaDb));
        findings.AddRange(await RightsAsync(connection, isMariaDb, cancel).ConfigureAwait(false));
        return findings;
    }

    private static IEnumerable<RegistrationFinding> Findings(Dictionary<string, string> settings, bool isMariaDb)
    {
        string Of(string name) => settings.GetValueOrDefault(name, "");
        if (Of("wsrep_on") == "ON")
        {
            yield return new(true, "The server is a node of a Galera cluster, which does not support XA. Use a server "
                + "without it.");
        }

        if (!IsOff(Of("read_only")))
        {
            yield return new(true, StandbyMessage);
        }

        string? lossy = Of("innodb_flush_log_at_trx_commit") is not ("1" or "3") ? "innodb_flush_log_at_trx_commit"
            : Of("log_bin") == "ON" && Of("sync_binlog") != "1" && Of("binlog_storage_engine") == "" ? "sync_binlog"
            : null;
        if (lossy is not null)
        {
            yield return new(false, $"{lossy} is not 1, so a crash can lose a prepared branch. Two-phase commits and "
                + $"messages are refused, unless {RiskList.Setting} declares the database disposable. Set it to 1.");
        }

        if (!isMariaDb && Of("performance_schema") == "OFF")
        {
            yield return new(false, "performance_schema is OFF, so Ccr sees no lock waits, and a deadlock across "
                + "databases lasts until a timeout. Set performance_schema=ON, and restart the server.");
        }
    }

    private static async Task<IReadOnlyList<RegistrationFinding>> RightsAsync(
        DbConnection connection, bool isMariaDb, CancellationToken cancel)
    {
        HashSet<string> rights = new(StringComparer.Ordinal);
        // Without a name: what the session has by its roles is listed, too.
        foreach (string line in await Sql.RowsAsync(connection, "SHOW GRANTS", static r => r.Text(0), cancel)
            .ConfigureAwait(false))
        {
            rights.UnionWith(RightsOf(line));
        }

        bool Has(string right) => rights.Contains(right) || rights.Contains("ALL PRIVILEGES");

        List<RegistrationFinding> findings = [];
        if (!Has("PROCESS"))
        {
            findings.Add(new(true, "The user lacks the privilege PROCESS, so Ccr cannot see whether a connection is "
                + "still using a branch. GRANT PROCESS ON *.* TO it."));
        }

        string[] ends = isMariaDb ? ["CONNECTION ADMIN", "SUPER"] : ["CONNECTION_ADMIN", "SUPER"];
        if (!ends.Any(Has))
        {
            findings.Add(new(false, $"The user lacks the privilege {ends[0]}, so Ccr can only end connections of the "
                + $"same user, and another user's branch stays prepared until its connection closes. GRANT {ends[0]} "
                + "ON *.* TO it."));
        }

        if (!isMariaDb && !Has("XA_RECOVER_ADMIN"))
        {
            findings.Add(new(true, NoRecoverRight));
        }

        return findings;
    }

    /// <summary>"GRANT PROCESS, SUPER ON *.* TO `ccr`@`%`": what stands for all databases; else nothing.</summary>
    internal static string[] RightsOf(string grant)
    {
        const string Head = "GRANT ";
        int end = grant.IndexOf(" ON *.* TO ", StringComparison.Ordinal);
        return end < 0 || !grant.StartsWith(Head, StringComparison.Ordinal)
            ? []
            : grant[Head.Length..end].Split(',', StringSplitOptions.TrimEntries);
    }

    /// <summary>"10.11.6" of "5.5.5-10.11.6-MariaDB", as MariaDB may say.</summary>
    private static string NumberIn(string text)
    {
        string number = text.StartsWith("5.5.5-", StringComparison.Ordinal) ? text[6..] : text;
        int end = number.AsSpan().IndexOfAnyExcept(VersionLetters);
        return end < 0 ? number : number[..end];
    }
}
