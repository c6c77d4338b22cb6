using System.Data;

namespace Ccr.Sidecar.Tests;

public sealed class SqlStatementTests
{
    [Theory]
    [InlineData("Begin", "begin", "BEGIN WORK;", "/* app */ START TRANSACTION READ WRITE, NOT DEFERRABLE", ";BEGIN;;")]
    [InlineData("Begin", "BEGIN ISOLATION LEVEL READ COMMITTED", "BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ")]
    [InlineData("Commit", "commit", "END TRANSACTION", "COMMIT AND NO CHAIN", "COMMIT -- done")]
    [InlineData("Rollback", "ROLLBACK;", "abort work")]
    [InlineData("SetTransaction", "SET TRANSACTION READ ONLY", "set local transaction_isolation = 'read committed'")]
    [InlineData("Copy", "COPY t FROM STDIN", "SELECT 1; copy t from stdin")]
    [InlineData("Plain", "", "SELECT 'x; COMMIT'", "ROLLBACK TO a", "DO $$BEGIN NULL; END$$", "SET TIME ZONE 'UTC'")]
    [InlineData("Plain", "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT 1; END", "SET TRANSACTION SNAPSHOT 'x'")]
    [InlineData("Plain", "SET default_transaction_read_only TO off", "SET default_transaction_isolation TO DEFAULT")]
    [InlineData("Rejected", "COMMIT AND CHAIN", "ROLLBACK AND CHAIN", "PREPARE TRANSACTION 'x'", "SELECT 1; END")]
    [InlineData("Rejected", "BEGIN; SELECT 1", "/* /* */ */ COMMIT; SELECT 1", "COMMIT; COMMIT", "BEGIN NOW")]
    [InlineData("Rejected", "BEGIN ISOLATION LEVEL SERIALIZABLE", "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")]
    [InlineData("Rejected", "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE")]
    [InlineData("Rejected", "SET SESSION default_transaction_isolation TO 'serializable'")]
    [InlineData("Rejected", "SET default_transaction_read_only=on")]
    [InlineData("Rejected", "SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY")]
    public void Sql_has_its_kind_in_a_repeatable_read_transaction(string kind, params string[] texts) => Assert.All(
        texts, sql => Assert.Equal(kind, $"{SqlStatement.Of(sql, true, IsolationLevel.RepeatableRead).Kind}"));

    [Fact]
    public void A_pipeline_cannot_hide_a_commit_behind_a_new_meaning_of_the_backslash()
    {
        SessionMachine machine = MachineRun.NewMachine();

        machine.FromProgram(
        [
            .. Frontend.Extended("SET standard_conforming_strings = off"),
            .. Frontend.Query(@"SELECT '\''; COMMIT; --'"),
        ]);

        Assert.Equal("PBDEH", string.Concat(Frontend.Take([.. machine.ToServer.Take().Span]).Select(one => one.Type)));
    }
}
