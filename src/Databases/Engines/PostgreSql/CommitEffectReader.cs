using System.Buffers;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Databases.Engines.PostgreSql;

/// <summary>Finds advisory locks, notifications and SET CONSTRAINTS, for the library and for the sidecar.</summary>
internal static class CommitEffectReader
{
    private static readonly SearchValues<string> Signs =
        SearchValues.Create(["advisory_", "notify", "constraints"], StringComparison.OrdinalIgnoreCase);

    /// <summary>False if the text has none of them, which is the usual case.</summary>
    public static bool MayBeIn(string sql) => sql.AsSpan().ContainsAny(Signs);

    public static CommitEffects OfStatement(SqlCursor statement)
    {
        SqlCursor words = statement;
        if (!words.Take("SET") || !words.Take("CONSTRAINTS"))
        {
            return PostgreSqlSyntax.IsDefinition(statement) ? CommitEffects.None : OfCode(SqlScript.CodeOf(statement));
        }

        return words.End.Follows("DEFERRED") ? CommitEffects.DefersTriggers
            : words.Is("ALL") ? CommitEffects.RunsTriggers
            : CommitEffects.None;
    }

    public static CommitEffects OfCode(IEnumerable<SqlCursor> tokens) =>
        tokens.Aggregate(CommitEffects.None, static (all, token) => all | OfToken(token));

    private static CommitEffects OfToken(SqlCursor token)
    {
        if (token.Is("NOTIFY"))
        {
            return token.Previous.Kind == TokenKind.None || token.Follows(";", "BEGIN", "THEN", "ELSE", "LOOP")
                ? CommitEffects.Notifies
                : CommitEffects.None;
        }

        return !token.IsName || !token.Next.Is("(") ? CommitEffects.None : PostgreSqlSyntax.TakeName(ref token) switch
        {
            "pg_notify" => CommitEffects.Notifies,
            "pg_advisory_xact_lock" or "pg_advisory_xact_lock_shared" or "pg_try_advisory_xact_lock"
                or "pg_try_advisory_xact_lock_shared" => CommitEffects.Locks,
            "pg_advisory_lock" or "pg_advisory_lock_shared" or "pg_try_advisory_lock"
                or "pg_try_advisory_lock_shared" => CommitEffects.Locks | CommitEffects.LocksSession,
            "pg_advisory_unlock" or "pg_advisory_unlock_shared" or "pg_advisory_unlock_all" => CommitEffects.Unlocks,
            _ => CommitEffects.None,
        };
    }
}
