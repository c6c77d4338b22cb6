using static Ccr.ApplicationSimulation.Sql.Values;

namespace Ccr.ApplicationSimulation.Sql;

/// <summary>Compiles an expression to a delegate. It knows the syntax that Ccr uses in either dialect.</summary>
internal sealed class ExpressionParser(Tokens tokens, QueryParser queries)
{
    private static readonly string[][] Arithmetic = [["||", "&", "<<"], ["+", "-"], ["*", "/", "%", "div"]];

    /// <summary>An aggregate was parsed since the caller has last cleared this.</summary>
    public bool HasAggregate { get; set; }

    public Expression Parse() => Logical("or", decisive: true, () => Logical("and", decisive: false, Negation));

    private static Expression Not(Expression operand) => s => operand(s) is { } value ? !IsTrue(value) : null;

    private static bool? Holds(string comparison, object? left, object? right) => Compare(left, right) is not { } order
        ? null
        : comparison switch
        {
            "=" => order == 0,
            "<>" => order != 0,
            "<" => order < 0,
            "<=" => order <= 0,
            ">" => order > 0,
            _ => order >= 0,
        };

    private Expression Logical(string word, bool decisive, Func<Expression> operand)
    {
        Expression all = operand();
        while (tokens.Take(word))
        {
            (Expression left, Expression right) = (all, operand());
            all = s => left(s) is var one && one is not null && IsTrue(one) == decisive ? decisive
                : right(s) is var other && other is not null && IsTrue(other) == decisive ? decisive
                : one is null || other is null ? null
                : !decisive;
        }

        return all;
    }

    private Expression Negation() => tokens.Take("not") ? Not(Negation()) : Comparison(Binary(0));

    private Expression Comparison(Expression left)
    {
        if (tokens.Current is { Kind: TokenKind.Symbol, Text: "=" or "<>" or "<" or "<=" or ">" or ">=" })
        {
            (string comparison, bool isAll, Expression right) = (tokens.Next().Text, tokens.Take("all"), Binary(0));
            return !isAll ? s => Holds(comparison, left(s), right(s))
                : s => ((object?[])right(s)!).All(item => Holds(comparison, left(s), item) == true);
        }

        bool isNegated = tokens.Take("not");
        if (tokens.Take("is"))
        {
            isNegated = tokens.Take("not");
        }

        return Predicate(left) is not { } test ? left : isNegated ? Not(test) : test;
    }

    private Expression? Predicate(Expression left)
    {
        if (tokens.Take("null"))
        {
            return s => left(s) is null;
        }

        if (tokens.Take("distinct", "from") && Binary(0) is var other)
        {
            return s => Text(left(s)) != Text(other(s));
        }

        if (tokens.Take("like") && Binary(0) is var pattern)
        {
            return s => Text(left(s)) is { } text ? IsLike(text, Text(pattern(s))!) : null;
        }

        if (tokens.Take("between") && Binary(0) is var low && tokens.Take("and") && Binary(0) is var high)
        {
            return s => left(s) is var value ? Holds(">=", value, low(s)) & Holds("<=", value, high(s)) : null;
        }

        if (tokens.Take("in") && tokens.Enclosed(Items) is var items)
        {
            return s => left(s) is { } value ? items(s).Any(item => Compare(value, item) == 0) : null;
        }

        return null;
    }

    private Func<Scope, IEnumerable<object?>> Items()
    {
        if (tokens.Is("select") && Subquery() is var query)
        {
            return s => query(s).Rows.Select(row => row[0]);
        }

        List<Expression> items = tokens.List(Parse);
        return s => items.Select(item => item(s));
    }

    private Expression Binary(int level)
    {
        if (level == Arithmetic.Length)
        {
            return Postfix(Primary());
        }

        Expression all = Binary(level + 1);
        while (tokens.Current.Kind != TokenKind.Text && Arithmetic[level].Contains(tokens.Current.Text))
        {
            (Expression left, string operation, Expression right) = (all, tokens.Next().Text, Binary(level + 1));
            all = s => Calculate(operation, left(s), right(s));
        }

        return all;
    }

    private Expression Postfix(Expression operand)
    {
        if (tokens.Take("::"))
        {
            string type = tokens.Next().Text + (tokens.Take("[", "]") ? "[]" : "");
            return Postfix(type == "regclass"
                ? s => s.Session.TableNamed(Text(operand(s))!).Number
                : s => Cast(operand(s), type));
        }

        tokens.Position += tokens.Is("collate", "\"") || tokens.Is("at", "time", "zone") ? 4 : 0;
        return operand;
    }

    private Expression Primary()
    {
        if (tokens.Is("(", "select") && tokens.Enclosed(Subquery) is var scalar)
        {
            return s => scalar(s).Rows.FirstOrDefault()?[0];
        }

        if (tokens.Is("("))
        {
            return tokens.Enclosed(Parse);
        }

        return tokens.Next() switch
        {
            { Kind: TokenKind.Text, Text: var text } => _ => text,
            { Kind: TokenKind.Literal, Value: var value } => _ => value,
            { Kind: TokenKind.Parameter, Text: var name } => s => s.Parameters[name],
            { Text: "-" } when Primary() is var operand => s => -Number(operand(s)),
            { Kind: TokenKind.Word, Text: var word } => Keyword(word) ?? (tokens.Is("(") ? Call(word) : Name(word)),
            var other => throw new NotSupportedException($"No expression begins with '{other.Text}'."),
        };
    }

    private Expression? Keyword(string word) => word switch
    {
        "true" or "false" => _ => word == "true",
        "null" or "default" => _ => null,
        "current_user" or "session_user" => _ => "ccr",
        "_utf8mb4" => Primary(),
        "case" => Case(),
        "exists" when tokens.Enclosed(Subquery) is var query => s => query(s).Rows.Count > 0,
        "interval" when tokens.Current.Kind == TokenKind.Text && Interval(tokens.Next().Text) is var span => _ => span,
        "interval" when (Binary(0), Unit(tokens.Next().Text)) is var (count, unit) =>
            s => Calculate("*", count(s), unit),
        "array" when tokens.Take("[") && Items() is var items && tokens.Take("]") => s => items(s).ToArray(),
        "cast" => tokens.Enclosed(Conversion),
        "extract" when tokens.Take("(", "epoch", "from") && Parse() is var time && tokens.Take(")") =>
            s => time(s) is not { } value
                ? null
                : (value as TimeSpan? ?? Time(value) - DateTime.UnixEpoch).Ticks / (decimal)TimeSpan.TicksPerSecond,
        "timestampdiff" when tokens.Take("(", "microsecond", ",") && tokens.List(Parse) is [var from, var to]
            && tokens.Take(")") => s => from(s) is { } start ? (Time(to(s)) - Time(start)).Ticks / 10 : null,
        _ => null,
    };

    private static Expression Name(string word) =>
        word.StartsWith("@@", StringComparison.Ordinal) ? s => s.Session.Setting(word[2..].Split('.')[^1])
        : word.Split('.') is [string alias, string column] ? s => s.Column(alias, column)
        : s => s.Column(null, word);

    private Expression Conversion()
    {
        (Expression value, _, string type) = (Parse(), tokens.Take("as"), tokens.Next().Text);
        if (tokens.Is("("))
        {
            Arguments(); // the precision
        }

        return s => Cast(value(s), type);
    }

    private Expression Case()
    {
        Expression? subject = tokens.Is("when") ? null : Parse();
        List<(Expression When, Expression Then)> arms = [];
        while (tokens.Take("when"))
        {
            Expression when = Parse();
            tokens.Expect("then");
            arms.Add((when, Parse()));
        }

        Expression? otherwise = tokens.Take("else") ? Parse() : null;
        tokens.Expect("end");
        return s =>
        {
            object? value = subject?.Invoke(s);
            return (arms.Find(arm => subject is null ? IsTrue(arm.When(s)) : Compare(value, arm.When(s)) == 0).Then
                ?? otherwise)?.Invoke(s);
        };
    }

    public List<Expression> Arguments() =>
        tokens.Take("(", ")") ? []
        : tokens.Take("(", "*", ")") ? [_ => true]
        : tokens.Enclosed(() => tokens.List(Parse));

    private Expression Call(string name)
    {
        List<Expression> arguments = Arguments();
        if (Functions.Aggregates.GetValueOrDefault(name) is { } aggregate)
        {
            HasAggregate = true;
            return s => aggregate([.. s.Group.Select(row => arguments[0](row)).OfType<object>()]);
        }

        return s => s.Session.Call(name, [.. arguments.Select(argument => argument(s))]);
    }

    private Query Subquery()
    {
        bool hadAggregate = HasAggregate;
        Query query = queries.Parse();
        HasAggregate = hadAggregate;
        return query;
    }
}
