using System.Buffers;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;
using Ccr.Sidecar.PostgreSql.Sql;

namespace Ccr.Sidecar;

/// <summary>Finds set_config, the functions of advisory locks, and EXECUTE within one statement.</summary>
internal static class SqlCalls
{
    private const int ChangesMax = 100;

    private static readonly SearchValues<string> Signs =
        SearchValues.Create(["set_config", "advisory_", "execute"], StringComparison.OrdinalIgnoreCase);

    /// <summary>False if no statement of the text needs <see cref="Read"/>.</summary>
    public static bool MayBeIn(string sql) => sql.AsSpan().ContainsAny(Signs);

    /// <summary>Adds the calls in a statement to its meaning.</summary>
    public static SqlStatement Read(SqlCursor words, SqlStatement statement)
    {
        SqlEffects effects = SqlScript.CodeOf(words).Aggregate(SqlEffects.None, AddLock);
        effects = effects.NamesLock ? effects with { Key = LockKey.Of(words) } : effects;
        while (!words.IsAtEnd && effects.Changes.Count <= ChangesMax)
        {
            if (words.Take("EXECUTE"))
            {
                statement = statement.Kind != SqlKind.Plain ? statement
                    : new(SqlKind.Execute) { Name = PostgreSqlSyntax.TakeName(ref words) };
                continue;
            }

            if (words.IsCallOf("set_config"))
            {
                effects = effects with { Changes = [.. effects.Changes, PostgreSqlSyntax.ReadSetConfig(words)] };
            }

            words.Advance();
        }

        // Calls beyond the limit count as one whose arguments are computed.
        return effects.IsEmpty ? statement : statement with
        {
            Effects = words.IsAtEnd ? effects : effects with { Changes = [new(default, default, default)] },
        };
    }

    private static SqlEffects AddLock(SqlEffects effects, SqlCursor token)
    {
        if (!token.IsName || !token.Text.Contains("advisory_", StringComparison.OrdinalIgnoreCase)
            || !token.Next.Is("("))
        {
            return effects;
        }

        return PostgreSqlSyntax.TakeName(ref token) switch
        {
            "pg_advisory_lock" or "pg_advisory_lock_shared" or "pg_try_advisory_lock"
                or "pg_try_advisory_lock_shared" => effects with { Locks = effects.Locks + 1 },
            "pg_advisory_xact_lock" or "pg_advisory_xact_lock_shared" or "pg_try_advisory_xact_lock"
                or "pg_try_advisory_xact_lock_shared" => effects with { LocksForTransaction = true },
            "pg_advisory_unlock" or "pg_advisory_unlock_shared" => effects with { Unlocks = effects.Unlocks + 1 },
            "pg_advisory_unlock_all" => effects with { UnlocksAll = true },
            _ => effects,
        };
    }
}
