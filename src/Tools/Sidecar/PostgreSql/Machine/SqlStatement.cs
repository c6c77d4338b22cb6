using System.Data;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Sidecar;

/// <summary>What the sidecar does with a driver's SQL. Only the first two kinds reach the server.</summary>
internal enum SqlKind
{
    Plain,
    Copy,
    Begin,
    SetTransaction,
    Commit,
    Rollback,
    Rejected,
}

/// <summary>The meaning of one message's SQL for the transaction.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Text">The command tag that drivers expect, or the reason of a rejection.</param>
/// <param name="IsReadOnly">The statement asks for READ ONLY.</param>
internal sealed record SqlStatement(SqlKind Kind, string Text = "", bool IsReadOnly = false)
{
    public static readonly SqlStatement Plain = new(SqlKind.Plain);

    private static readonly SqlStatement Copy = new(SqlKind.Copy);

    private static readonly SqlStatement Ending = Reject(
        "This SQL would end the transaction, and was not sent. Send BEGIN, COMMIT and ROLLBACK each alone, without AND "
        + "CHAIN, and leave PREPARE TRANSACTION to Ccr.");

    private static readonly SqlStatement ReadOnlySession = Reject(
        "A whole connection cannot be read-only in a transaction. Use BEGIN READ ONLY.");

    public bool IsForServer => Kind is SqlKind.Plain or SqlKind.Copy;

    /// <param name="sql">Any number of statements.</param>
    /// <param name="hasStandardStrings">The session's standard_conforming_strings.</param>
    /// <param name="level">The isolation level of the branch.</param>
    public static SqlStatement Of(string sql, bool hasStandardStrings, IsolationLevel level)
    {
        (SqlStatement result, int count) = (Plain, 0);
        PostgreSqlScanner.Any(sql, hasStandardStrings, words =>
        {
            SqlStatement one = Read(words, level);
            result = one.Kind > result.Kind ? one : result;
            count++;
            return result.Kind == SqlKind.Rejected;
        });
        return count == 1 || result.IsForServer || result.Kind == SqlKind.Rejected ? result : Ending;
    }

    /// <summary>Rejects a setting that the server would accept, and ignore for the running transaction.</summary>
    public static SqlStatement OfSetting(string name, ReadOnlySpan<char> value, IsolationLevel level)
    {
        bool Begins(ReadOnlySpan<char> text, string with) =>
            text.TrimStart("'\"").StartsWith(with, StringComparison.OrdinalIgnoreCase);

        IsolationLevel asked = Begins(value, "serializable") ? IsolationLevel.Serializable
            : Begins(value, "repeatable") ? IsolationLevel.RepeatableRead
            : IsolationLevel.ReadCommitted;
        return name.ToUpperInvariant() switch
        {
            "DEFAULT_TRANSACTION_ISOLATION" => IfStronger(asked, level) ?? Plain,
            "TRANSACTION_ISOLATION" => IfStronger(asked, level) ?? new(SqlKind.SetTransaction, "SET"),
            "DEFAULT_TRANSACTION_READ_ONLY"
                when Begins(value, "on") || Begins(value, "t") || Begins(value, "y") || Begins(value, "1") =>
                ReadOnlySession,
            _ => Plain,
        };
    }

    private static SqlStatement Reject(string why) => new(SqlKind.Rejected, why);

    private static SqlStatement? IfStronger(IsolationLevel asked, IsolationLevel level) => level.Satisfies(asked)
        ? null
        : Reject($"The transaction has begun with the isolation level {level}, and cannot change to {asked}. A caller "
            + "sets the level when it opens the transaction. A service gets the default of its database.");

    private static SqlStatement Read(PostgreSqlScanner words, IsolationLevel level)
    {
        if (words.Take("COPY"))
        {
            return Copy;
        }

        if (words.Take("BEGIN"))
        {
            _ = words.Take("WORK") || words.Take("TRANSACTION");
            return ReadModes(words, new(SqlKind.Begin, "BEGIN"), level);
        }

        if (words.Take("START"))
        {
            return words.Take("TRANSACTION") ? ReadModes(words, new(SqlKind.Begin, "START TRANSACTION"), level) : Plain;
        }

        return words.Take("SET") ? ReadSet(words, level) : IsEnding(words) ? ReadEnding(words) : Plain;
    }

    private static bool IsEnding(PostgreSqlScanner words) => words.TakeEnding();

    private static SqlStatement ReadEnding(PostgreSqlScanner words)
    {
        SqlStatement end = words.Take("COMMIT") || words.Take("END") ? new(SqlKind.Commit, "COMMIT")
            : words.Take("ROLLBACK") || words.Take("ABORT") ? new(SqlKind.Rollback, "ROLLBACK")
            : Ending;
        _ = words.Take("WORK") || words.Take("TRANSACTION");
        return (!words.Take("AND") || (words.Take("NO") && words.Take("CHAIN"))) && words.IsAtEnd ? end : Ending;
    }

    private static SqlStatement ReadSet(PostgreSqlScanner words, IsolationLevel level)
    {
        _ = words.Take("LOCAL");
        while (words.Take("SESSION"))
        {
            // SESSION is a scope, and also the first word of SESSION CHARACTERISTICS.
        }

        if (words.Take("CHARACTERISTICS") && words.Take("AS") && words.Take("TRANSACTION"))
        {
            SqlStatement modes = ReadModes(words, Plain, level);
            return modes.IsReadOnly ? ReadOnlySession : modes;
        }

        if (words.Take("TRANSACTION"))
        {
            return words.Take("SNAPSHOT") ? Plain : ReadModes(words, new(SqlKind.SetTransaction, "SET"), level);
        }

        string name = words.Token.ToString();
        return words.Take(name) && (words.Take("=") || words.Take("TO")) ? OfSetting(name, words.Rest, level) : Plain;
    }

    private static SqlStatement ReadModes(PostgreSqlScanner words, SqlStatement statement, IsolationLevel level)
    {
        while (!words.IsAtEnd)
        {
            bool isKnown;
            if (words.Take("ISOLATION"))
            {
                IsolationLevel? asked = words.Take("LEVEL") ? ReadLevel(ref words) : null;
                if (asked is { } known && IfStronger(known, level) is { } rejected)
                {
                    return rejected;
                }

                isKnown = asked is not null;
            }
            else if (words.Take("READ"))
            {
                statement = statement with { IsReadOnly = words.Take("ONLY") };
                isKnown = statement.IsReadOnly || words.Take("WRITE");
            }
            else
            {
                isKnown = words.Take("NOT") ? words.Take("DEFERRABLE") : words.Take("DEFERRABLE") || words.Take(",");
            }

            if (!isKnown)
            {
                return Reject("A transaction mode in this SQL is not valid, and the SQL was not sent.");
            }
        }

        return statement;
    }

    private static IsolationLevel? ReadLevel(ref PostgreSqlScanner words) =>
        words.Take("SERIALIZABLE") ? IsolationLevel.Serializable
        : words.Take("REPEATABLE") ? (words.Take("READ") ? IsolationLevel.RepeatableRead : null)
        : words.Take("READ") && (words.Take("COMMITTED") || words.Take("UNCOMMITTED")) ? IsolationLevel.ReadCommitted
        : null;
}
