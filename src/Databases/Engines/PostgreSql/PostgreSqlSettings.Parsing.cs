using System.Data.Common;
using System.Globalization;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Resources.Xa;

/// <content>Finds SET, RESET, set_config and current_setting in SQL.</content>
internal sealed partial class PostgreSqlSettings
{
    private const string Repeat = "SELECT pg_catalog.set_config(@ccr_0, @ccr_1, false)";
    private const int SettingNameMax = 128;

    /// <summary>The settings that a DO statement changes itself, or null.</summary>
    public static SettingEffects? EffectsOfBlock(SqlCursor statement)
    {
        SettingEffects? effects = null;
        FindInBody([.. SqlScript.CodeOf(statement)], parameters: null, ref effects);
        return effects;
    }

    /// <inheritdoc/>
    protected override void FindChanges(SqlScript sql, DbParameterCollection? parameters, ref SettingEffects? effects)
    {
        if (CommitEffectReader.MayBeIn(sql.Text)
            && CommitEffectsOf(sql, isBody: parameters is null) is var commit and not CommitEffects.None)
        {
            (effects ??= new()).Commit |= commit;
        }

        if (!sql.MayHave("SET"))
        {
            return;
        }

        if (parameters is null)
        {
            FindInBody([.. sql.TokensOfBody()], parameters, ref effects);
            return;
        }

        bool mayCall = sql.MayHave("set_config") || sql.MayHave("current_setting");
        for (SqlCursor statement = sql.First; !statement.IsAtEndOfText; statement.NextStatement())
        {
            if (statement.Is("DO"))
            {
                FindInBody([.. SqlScript.CodeOf(statement)], parameters, ref effects);
            }
            else if (statement.IsAny("SET", "RESET"))
            {
                SqlCursor value = statement;
                SettingChange change = PostgreSqlSyntax.TakeSet(ref value);
                Add(change, new([], statement.Rest), words: [], ref effects);
            }
            else if (mayCall && !PostgreSqlSyntax.IsDefinition(statement))
            {
                FindInQuery(statement, parameters, ref effects);
            }
        }
    }

    private static CommitEffects CommitEffectsOf(SqlScript sql, bool isBody) => isBody
        ? CommitEffectReader.OfCode(sql.TokensOfBody())
        : sql.Statements().Select(CommitEffectReader.OfStatement)
            .Aggregate(CommitEffects.None, (all, one) => all | one);

    private static void FindInQuery(SqlCursor statement, DbParameterCollection parameters, ref SettingEffects? effects)
    {
        bool? isUnconditional = null;
        for (SqlCursor token = statement; !token.IsAtEnd; token.Advance())
        {
            if (ReadCall(token, parameters, ref effects) is not { } change)
            {
                continue;
            }

            isUnconditional ??= statement.Is("SELECT")
                && !SqlScript.CodeOf(statement).Any(static one => one.IsAny("FROM", "WHERE", "CASE", "COALESCE"));
            LastingChange lasting = isUnconditional.Value && change is { Value.Text: { } value, IsLocal: false }
                ? new([], Repeat, change.Name, value)
                : new([]);
            Add(change, lasting, WordsOf(SqlScript.CodeOf(statement), parameters), ref effects);
        }
    }

    /// <summary>A body may execute any of its statements and literals, so none of its changes is repeated.</summary>
    private static void FindInBody(SqlCursor[] tokens, DbParameterCollection? parameters, ref SettingEffects? effects)
    {
        for (int index = 0; index < tokens.Length; index++)
        {
            SettingChange? change = ReadCall(tokens[index], parameters, ref effects) ?? ReadSetInBody(tokens, index);
            if (change is not null)
            {
                Add(change, new([]), WordsOf(tokens, parameters), ref effects);
            }
        }
    }

    private static SettingChange? ReadSetInBody(SqlCursor[] tokens, int index)
    {
        SqlCursor words = tokens[index];
        bool isFirst = words.Previous.Kind == TokenKind.None;
        if (!words.IsAny("SET", "RESET") || !(isFirst || words.Follows(";", "BEGIN", "THEN", "ELSE", "LOOP")))
        {
            return null;
        }

        // A literal precedes its own tokens. One that is not executed by itself may be the end of an UPDATE.
        SettingChange change = PostgreSqlSyntax.TakeSet(ref words);
        if (!isFirst || index == 0 || !IsExecuted(tokens, index - 1))
        {
            return IsName(change.Name) ? change : null;
        }

        bool isCutShort = words.Token.Start == words.Previous.End && !words.Follows("=")
            && (words.Is("%") || (words.IsAtEndOfText && tokens[index - 1].Next.Is("|")));
        return isCutShort ? change with { Setting = default } : change;
    }

    /// <summary>True for the literal in EXECUTE '...' and in EXECUTE format('...').</summary>
    private static bool IsExecuted(SqlCursor[] tokens, int literal) => tokens[literal].Follows("EXECUTE")
        || (literal > 2 && tokens[literal - 2].IsCallOf("format") && tokens[literal - 2].Follows("EXECUTE"));

    /// <summary>Notes a call of current_setting, or returns the change that a call of set_config makes.</summary>
    private static SettingChange? ReadCall(
        SqlCursor token, DbParameterCollection? parameters, ref SettingEffects? effects)
    {
        if (token.IsCallOf("current_setting")
            && Bind(PostgreSqlSyntax.ReadArgument(token.Next.Next), parameters).Text is { } name && IsCustom(name))
        {
            (effects ??= new()).Reads.Add(PostgreSqlSyntax.Canonical(name));
        }

        return token.IsCallOf("set_config") ? Bind(PostgreSqlSyntax.ReadSetConfig(token), parameters) : null;
    }

    /// <param name="change">The change.</param>
    /// <param name="lasting">How to repeat it if it outlasts the transaction. Its names are filled in here.</param>
    /// <param name="words">The words from which the statement may compute the setting's name.</param>
    /// <param name="effects">Receives the change.</param>
    private static void Add(
        SettingChange change, LastingChange lasting, IEnumerable<string> words, ref SettingEffects? effects)
    {
        string name = IsName(change.Name) ? change.Name! : SettingEffects.Computed;
        if (name is "transaction" or "constraints" || name.StartsWith("transaction_", StringComparison.Ordinal))
        {
            return; // a mode of the whole transaction applies to all connections
        }

        effects ??= new();
        if (name == SettingEffects.Computed)
        {
            effects.AddCall(SettingEffects.Computed, words);
            lasting = lasting.Sql == Repeat ? new([]) : lasting;
        }
        else if (name != "characteristics")
        {
            effects.Names.Add(name);
        }

        if (change.IsLocal is null)
        {
            effects.MaybeLocals.Add(name);
        }

        if (change.IsLocal == true)
        {
            effects.Locals.Add(name);
        }
        else
        {
            effects.Lasting.Add(lasting with { Names = [name] });
            _ = lasting.Sql is not null && effects.Locals.Remove(name); // an unconditional SET ends a local value
        }
    }

    private static SettingChange Bind(SettingChange change, DbParameterCollection? parameters) =>
        change.With(operand => Bind(operand, parameters));

    private static SqlOperand Bind(SqlOperand operand, DbParameterCollection? parameters)
    {
        object? value = operand switch
        {
            { ParameterName: { } name } => ParameterOf(parameters, name)?.Value,
            { Parameter: > 0 and int number } when number <= parameters?.Count => parameters[number - 1].Value,
            _ => null,
        };
        return value is string or bool or int or long or Guid
            ? new(Convert.ToString(value, CultureInfo.InvariantCulture))
            : operand;
    }

    private static bool IsCustom(string name) => name.Contains('.', StringComparison.Ordinal) && IsName(name);

    private static bool IsName(string? name) =>
        name is [not ('.' or (>= '0' and <= '9')), ..] and [.., not '.'] && name.Length <= SettingNameMax
        && name.All(static one => char.IsLetterOrDigit(one) || one is '_' or '.' or '$');
}
