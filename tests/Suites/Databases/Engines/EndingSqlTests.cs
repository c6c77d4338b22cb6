using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.SqlServer;

namespace Ccr.Engines.Tests;

/// <summary>The SQL that Ccr rejects in one-phase databases, because it would end the transaction.</summary>
public sealed class EndingSqlTests
{
    [Theory]
    [InlineData(true, "commit")]
    [InlineData(true, "SELECT ';'; /* a */ END TRANSACTION")]
    [InlineData(true, "BEGIN; SELECT CASE WHEN 1 THEN 2 END; END")]
    [InlineData(true, "-- a\nROLLBACK; BEGIN")]
    [InlineData(true, "ROLLBACK WORK AND CHAIN")]
    [InlineData(false, "SAVEPOINT a; ROLLBACK TO a; ROLLBACK TRANSACTION TO SAVEPOINT a; ROLLBACK TRANSACTION \"a\"")]
    [InlineData(false, "SELECT '; COMMIT', \"; END\" /* ; ROLLBACK */ -- ; COMMIT")]
    [InlineData(false, "INSERT OR ROLLBACK INTO t SELECT CASE WHEN 1 THEN 2 END;")]
    [InlineData(false, "CREATE TEMP TRIGGER x AFTER INSERT ON t BEGIN SELECT RAISE(ROLLBACK, 'no'); END;")]
    [InlineData(false, "CREATE OR REPLACE PROCEDURE p AS BEGIN NULL; COMMIT; END;")]
    [InlineData(false, "BEGIN NULL; END;")]
    [InlineData(false, "SELECT $a$; COMMIT; $a$")]
    public void Standard_SQL(bool ends, string sql) =>
        Assert.Equal(ends, StandardSql.EndsTransaction(new(sql, StandardScanner.Instance)));

    /// <summary>The transaction is two levels deep. Only the last batch may end it.</summary>
    [Theory]
    [InlineData(true, "ROLLBACK")]
    [InlineData(true, "BEGIN TRAN DELETE t ROLLBACK TRAN INSERT t VALUES (1)")]
    [InlineData(true, "COMMIT TRAN", "/* a /* b */ c */ COMMIT")]
    [InlineData(true, "COMMIT", "BEGIN TRY BEGIN TRAN COMMIT END TRY BEGIN CATCH ROLLBACK END CATCH", "COMMIT")]
    [InlineData(false, "BEGIN TRAN", "BEGIN TRANSACTION", "COMMIT", "COMMIT", "COMMIT")]
    [InlineData(false, "COMMIT", "BEGIN TRAN; IF @a = 1 BEGIN COMMIT; RETURN END; COMMIT")]
    [InlineData(false, "SAVE TRAN a; ROLLBACK TRAN a; ROLLBACK TRANSACTION [a b]; ROLLBACK TRAN @name")]
    [InlineData(false, "DELETE t; IF @@ERROR <> 0 ROLLBACK")]
    [InlineData(false, "SELECT 'ROLLBACK', [a]]ROLLBACK], @rollback /* /* */ ROLLBACK */ -- ROLLBACK")]
    [InlineData(false, "/* a */ CREATE OR ALTER PROCEDURE p AS ROLLBACK")]
    public void SQL_Server(bool ends, params string[] batches)
    {
        SqlServerNesting nesting = new(depth: 2);

        Assert.Equal(
            [.. batches.Skip(1).Select(_ => false), ends],
            batches.Select(sql => nesting.EndsTransaction(new(sql, SqlServerScanner.Instance))).ToArray());
    }
}
