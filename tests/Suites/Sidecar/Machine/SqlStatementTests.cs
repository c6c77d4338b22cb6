using System.Data;

namespace Ccr.Sidecar.Tests;

public sealed class SqlStatementTests
{
    [Theory]
    [InlineData("Begin", "begin", "BEGIN WORK;", "/* app */ START TRANSACTION READ WRITE, NOT DEFERRABLE", ";BEGIN;;")]
    [InlineData("Begin", "BEGIN ISOLATION LEVEL READ COMMITTED", "BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ")]
    [InlineData("Commit", "commit", "END TRANSACTION", "COMMIT AND NO CHAIN", "COMMIT -- done", "END AND CHAIN")]
    [InlineData("Rollback", "ROLLBACK;", "abort work", "ROLLBACK AND CHAIN")]
    [InlineData("SetTransaction", "SET TRANSACTION READ ONLY", "set local transaction_isolation = 'read committed'")]
    [InlineData("Copy", "COPY t FROM STDIN", "SELECT 1; copy t from stdin")]
    [InlineData("Plain", "SELECT 'x; COMMIT'", "DO $$BEGIN NULL; END$$", "SHOW a; SELECT 1", "ROLLBACK PREPARED 'a'")]
    [InlineData("Inert", "", "SHOW a", "SET application_name = 'a'")]
    [InlineData("Lock", "LOCK t; SHOW a")]
    [InlineData("SetConstraints", "SET CONSTRAINTS ALL DEFERRED", "set constraints a, b immediate")]
    [InlineData(
        "Join", "SET ccr_transaction = 'a';", "/* app */ set session CCR_TRANSACTION to ''", "RESET ccr_transaction")]
    [InlineData("RollbackTo", "ROLLBACK TO a", "rollback work to savepoint \"A\"")]
    [InlineData("Execute", "EXECUTE a(1)", "EXPLAIN ANALYZE EXECUTE a", "CREATE TABLE t AS EXECUTE a")]
    [InlineData("Several", "RESET ALL; SELECT 1", "SELECT 1; SELECT pg_advisory_lock(1)", "LOCK t; SELECT 1")]
    [InlineData("Plain", "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT 1; END", "SET TRANSACTION SNAPSHOT 'x'")]
    [InlineData("Set", "SET default_transaction_read_only TO off", "SET default_transaction_isolation TO DEFAULT")]
    [InlineData("Rejected", "COMMIT AND", "ROLLBACK CHAIN", "PREPARE TRANSACTION 'x'", "SELECT 1; END")]
    [InlineData("Rejected", "BEGIN; SELECT 1", "/* /* */ */ COMMIT; SELECT 1", "COMMIT; COMMIT", "BEGIN NOW")]
    [InlineData("Rejected", "SET ccr_transaction = ''; SELECT 1")]
    public void Sql_has_its_kind(string kind, params string[] texts) => Assert.All(
        texts, sql => Assert.Equal(kind, $"{SqlStatement.Of(sql, true).Kind}"));

    [Theory]
    [InlineData("timezone", "SET TIME ZONE 'UTC'", "set session \"TimeZone\" to 'UTC'")]
    [InlineData("timezone", "SELECT set_config('TimeZone', f(1, 2), false)")]
    [InlineData("timezone reset", "SET TIME ZONE LOCAL", "RESET TIME ZONE")]
    [InlineData("timezone reset", "SELECT set_config('timezone', NULL, false)")]
    [InlineData("session.id local", "SET LOCAL session.id = 1", "SELECT set_config(('session.id'), 'a', 't'::bool)")]
    [InlineData("session_authorization reset", "SET SESSION AUTHORIZATION DEFAULT", "RESET SESSION AUTHORIZATION")]
    [InlineData("search_path", "SET SCHEMA 'a'", "SELECT pg_catalog.\"set_config\" (E'search_path', '', FALSE)")]
    [InlineData("", "SELECT 'set_config(1)' -- set_config(", "CREATE VIEW v AS SELECT set_config('a.b', '', false)")]
    public void The_changed_setting_is_found(string change, params string[] texts) => Assert.All(texts, sql =>
        Assert.Equal(change, string.Concat(
            SqlStatement.Of(sql, true).Effects.Changes.Select(
                one => one.Name + (one.IsLocal == true ? " local" : "") + (one.IsReset ? " reset" : "")))));

    [Theory]
    [InlineData("BEGIN ISOLATION LEVEL SERIALIZABLE")]
    [InlineData("SET TRANSACTION READ ONLY, ISOLATION LEVEL SERIALIZABLE")]
    [InlineData("SET \"transaction_isolation\" = $$serializable$$")]
    public void The_level_is_found(string sql) =>
        Assert.Equal(IsolationLevel.Serializable, SqlStatement.Of(sql, true).Level);

    [Fact]
    public void Sql_beyond_the_memory_budget_is_rejected_before_it_is_read()
    {
        SessionMachine machine = MachineRun.NewMachine(memory: 1 << 20);

        machine.FromProgram(Frontend.Query(new(' ', 300_000)).AsSpan(0, 100));

        Assert.Contains("together may take 1 MiB", machine.Violation, StringComparison.Ordinal);
    }

    [Fact]
    public void A_pipeline_cannot_hide_a_commit_behind_a_new_meaning_of_the_backslash()
    {
        SessionMachine machine = MachineRun.NewMachine();

        machine.FromProgram(
        [
            .. Frontend.Extended("SELECT end_standard_strings()"),
            .. Frontend.Query(@"SELECT '\''; COMMIT; --'"),
        ]);

        Assert.EndsWith(
            "PBDEH", string.Concat(Frontend.Take([.. machine.ToServer.Take().Span]).Select(one => one.Type)),
            StringComparison.Ordinal);
    }
}
