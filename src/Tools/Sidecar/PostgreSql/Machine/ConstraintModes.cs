using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// What SET CONSTRAINTS has done to a branch. Its mode would outlast the savepoint of the driver's own transaction.
/// Outside BEGIN, where a server ignores the statement, it is meant for the whole branch.
/// </summary>
internal sealed class ConstraintModes
{
    private const string Immediate = "SET CONSTRAINTS ALL IMMEDIATE", Deferred = "SET CONSTRAINTS ALL DEFERRED";

    /// <summary>No statement returns to the modes of the constraints' definitions.</summary>
    private const string AsDefined = """
        DO $$DECLARE names text := (
            SELECT string_agg(DISTINCT format('%s.%I', connamespace::regnamespace, conname), ', ')
            FROM pg_catalog.pg_constraint WHERE condeferrable AND NOT condeferred
                AND NOT pg_is_other_temp_schema(connamespace) AND has_schema_privilege(connamespace, 'USAGE'));
        BEGIN
            IF names IS NOT NULL THEN EXECUTE 'SET CONSTRAINTS ' || names || ' IMMEDIATE'; END IF;
        END$$
        """;

    /// <summary>The statements that restore the modes of the branch, after all were immediate.</summary>
    private string[] _restoring = [Deferred, AsDefined];

    /// <summary>What <see cref="Check"/> means to the branch.</summary>
    public static SqlStatement Checking { get; } = SqlStatement.Plain with { Commit = CommitEffects.RunsTriggers };

    /// <summary>
    /// True once a transaction of a driver has set a mode. From then on each one that writes ends with
    /// <see cref="Check"/>, because the program may count on that mode for the settings of its deferred triggers.
    /// </summary>
    public bool AreChecked { get; private set; }

    /// <summary>The statements that do at a driver's COMMIT what a server does.</summary>
    public string[] Check => [Immediate, .. _restoring];

    /// <summary>Follows a SET CONSTRAINTS that has succeeded.</summary>
    public void Note(SqlStatement statement, bool isAfterBegin)
    {
        AreChecked |= isAfterBegin;
        _restoring = isAfterBegin ? _restoring
            : statement.Commit == CommitEffects.RunsTriggers ? []
            : statement.Commit == CommitEffects.DefersTriggers ? [Deferred]
            : _restoring;
    }
}
