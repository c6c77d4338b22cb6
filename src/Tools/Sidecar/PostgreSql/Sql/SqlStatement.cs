using System.Data;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;
using Ccr.Resources.Xa;

namespace Ccr.Sidecar;

/// <summary>What a driver's SQL means to the sidecar. The kinds from Begin on never reach the server.</summary>
internal enum SqlKind
{
    /// <summary>A statement such as SHOW, which takes no snapshot, and leaves nothing to follow.</summary>
    Inert,

    /// <summary>LOCK, which takes no snapshot either.</summary>
    Lock,
    Plain,
    Copy,

    /// <summary>Several statements, of which some are not plain.</summary>
    Several,

    /// <summary>SET or RESET of one setting.</summary>
    Set,
    ResetAll,
    SetConstraints,
    Savepoint,
    Release,
    RollbackTo,
    Prepare,
    Execute,
    Deallocate,
    Declare,

    /// <summary>FETCH or MOVE.</summary>
    Fetch,
    CloseCursor,
    Begin,
    SetTransaction,
    Commit,
    Rollback,
    DiscardAll,

    /// <summary>SET ccr_transaction. Its name is the token.</summary>
    Join,
    Rejected,
}

/// <summary>The meaning of one message's SQL for the transaction and the session.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Text">The tag that drivers expect, the reason of a rejection, or the SQL of a PREPARE.</param>
internal sealed record SqlStatement(SqlKind Kind, string Text = "")
{
    public const string NotSupported = "0A000", EndsTransaction = "2D000";

    public static readonly SqlStatement Inert = new(SqlKind.Inert), Plain = new(SqlKind.Plain);

    public static readonly SqlStatement Ending = Reject(
        EndsTransaction,
        "This SQL would end the transaction, and was not sent. Send BEGIN, COMMIT and ROLLBACK each alone, and leave "
        + "PREPARE TRANSACTION to Ccr.");

    /// <summary>The SQLSTATE of a rejection.</summary>
    public string Code { get; init; } = "";

    /// <summary>The savepoint, the prepared statement or the cursor. Null stands for ALL.</summary>
    public string? Name { get; init; }

    /// <summary>The statement asks for READ ONLY.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>The COMMIT or the ROLLBACK has AND CHAIN.</summary>
    public bool Chains { get; init; }

    /// <summary>The isolation level that the statement asks for.</summary>
    public IsolationLevel Level { get; init; } = IsolationLevel.ReadCommitted;

    /// <summary>The cursor is declared WITH HOLD.</summary>
    public bool IsHeld { get; init; }

    /// <summary>What it does to settings and advisory locks. For PREPARE, what each EXECUTE does.</summary>
    public SqlEffects Effects { get; init; } = SqlEffects.None;

    /// <summary>What it does that the commit depends on.</summary>
    public CommitEffects Commit { get; init; }

    /// <summary>False for a query that calls no routine, and for SQL that only changes the session.</summary>
    public bool MayWrite { get; init; }

    /// <summary>The routines that it may call.</summary>
    public string[] Routines { get; init; } = [];

    /// <summary>What its DO blocks do with settings.</summary>
    public SettingEffects[] Blocks { get; init; } = [];

    /// <summary>Of <see cref="SqlKind.Several"/>: where each part begins. Plain neighbours form one part.</summary>
    public IReadOnlyList<(int Start, SqlStatement Statement)> Parts { get; init; } = [];

    public bool IsForServer => Kind < SqlKind.Begin;

    /// <summary>True if the sidecar has nothing to do but to pass it on.</summary>
    public bool IsPlain => Kind <= SqlKind.Copy && Effects.IsEmpty;

    /// <summary>True for SQL that a program would not send only to clean up after an error.</summary>
    public bool IsWork => Kind is SqlKind.Plain or SqlKind.Copy or SqlKind.Execute && Effects.IsEmpty;

    /// <summary>The exceptions are those of PlannedStmtRequiresSnapshot in PostgreSQL.</summary>
    public bool TakesSnapshot => Kind is not (<= SqlKind.Lock or (>= SqlKind.Set and <= SqlKind.RollbackTo));

    public bool HasCalls => Routines is not [] || Blocks is not [];

    public static SqlStatement Reject(string code, string why) => new(SqlKind.Rejected, why) { Code = code };

    /// <param name="sql">Any number of statements.</param>
    /// <param name="hasStandardStrings">The session's standard_conforming_strings.</param>
    /// <param name="separatesCalls">True if a statement that may call a routine must be a part of its own.</param>
    public static SqlStatement Of(string sql, bool hasStandardStrings, bool separatesCalls = false)
    {
        List<(int Start, SqlStatement Statement)> parts = [];
        (bool mayHaveCalls, bool mayHaveEffects, int count) =
            (SqlCalls.MayBeIn(sql), CommitEffectReader.MayBeIn(sql), 0);
        foreach (SqlCursor words in new SqlScript(sql, PostgreSqlScanner.Of(hasStandardStrings)).Statements())
        {
            SqlStatement one = Read(words, mayHaveCalls, mayHaveEffects);

            // No statement of the sidecar may take a snapshot before a LOCK.
            if (one.IsPlain && parts is [.., { Statement.IsPlain: true } last]
                && !(last.Statement.Kind == SqlKind.Lock && one.TakesSnapshot)
                && !(separatesCalls && (one.HasCalls || last.Statement.HasCalls)))
            {
                parts[^1] = (last.Start, last.Statement.With(one));
            }
            else
            {
                parts.Add((count == 0 ? 0 : words.Token.Start, one));
            }

            count++;
            if (one.Kind == SqlKind.Rejected)
            {
                break;
            }
        }

        return parts switch
        {
            [] => Inert,
            [var only] => only.Statement,
            [.., { Statement.Kind: SqlKind.Rejected } last] => last.Statement,
            _ when parts.TrueForAll(static one => one.Statement.IsForServer) => new(SqlKind.Several) { Parts = parts },
            _ => parts.Exists(static one => one.Statement.Kind == SqlKind.Join)
                ? Reject(EndsTransaction, "Send SET ccr_transaction alone.")
                : Ending,
        };
    }

    /// <summary>The meaning of each statement of a text.</summary>
    public static Queue<SqlStatement> Each(string sql, bool hasStandardStrings)
    {
        bool mayHaveCalls = SqlCalls.MayBeIn(sql);
        return new(new SqlScript(sql, PostgreSqlScanner.Of(hasStandardStrings)).Statements()
            .Select(words => Read(words, mayHaveCalls, mayHaveEffects: false)));
    }

    private static SqlStatement Read(SqlCursor words, bool mayHaveCalls, bool mayHaveEffects)
    {
        SqlStatement one = SqlReader.Read(words, mayHaveCalls);
        SqlCursor code = words;
        if (one.Kind == SqlKind.Prepare && code.SkipTo("AS"))
        {
            code.Advance();
        }

        string[] routines = [.. SettingsSql.RoutinesOf(code)];
        return one with
        {
            Commit = mayHaveEffects ? CommitEffectReader.OfStatement(words) : default,
            Routines = routines,
            Blocks = words.Is("DO") && PostgreSqlSettings.EffectsOfBlock(words) is { } block ? [block] : [],
            MayWrite = one.Kind is SqlKind.Plain or SqlKind.Copy or SqlKind.Execute
                && (!SqlVerbs.VerbOf(words).IsAny("SELECT", "VALUES", "TABLE")
                    || Array.Exists(routines, static name => !name.StartsWith("pg_", StringComparison.Ordinal))),
        };
    }

    /// <summary>Two plain statements as one.</summary>
    private SqlStatement With(SqlStatement next) => this with
    {
        Kind = next.Kind > Kind ? next.Kind : Kind,
        Commit = Commit | next.Commit,
        Routines = next.Routines is [] ? Routines : [.. Routines.Union(next.Routines)],
        Blocks = next.Blocks is [] ? Blocks : [.. Blocks, .. next.Blocks],
        MayWrite = MayWrite || next.MayWrite,
    };
}
