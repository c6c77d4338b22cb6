using Ccr.ApplicationSimulation.Servers;
using static Ccr.ApplicationSimulation.Sql.Values;

namespace Ccr.ApplicationSimulation.Sql;

/// <summary>Compiles SELECT and WITH to a delegate. Joins are nested loops.</summary>
internal sealed class QueryParser
{
    private static readonly HashSet<string> Reserved =
        ["where", "join", "left", "on", "group", "order", "limit", "for", "union", "set", "from", "returning"];

    private readonly Tokens _tokens;
    private readonly ExpressionParser _expressions;

    public QueryParser(Tokens tokens) => (_tokens, _expressions) = (tokens, new(tokens, this));

    /// <summary>Returns the rows of a table, and a row of nulls for a left join or an empty aggregate.</summary>
    internal delegate (List<Scope> Rows, Scope Nulls) Source(Scope outer);

    public Query Parse()
    {
        if (_tokens.Take("with"))
        {
            List<(string Name, Query Query)> named = _tokens.List(() =>
            {
                string name = _tokens.Next().Text;
                _ = _tokens.Take("as", "materialized") || _tokens.Take("as");
                return (name, _tokens.Enclosed(Parse));
            });
            Query main = Parse();
            return s => main(named.Aggregate(s, (outer, one) => outer.With(one.Name, one.Query(outer))));
        }

        Query first = _tokens.Is("(") ? _tokens.Enclosed(Parse)
            : _tokens.Take("select") ? Select()
            : new ChangeParser(_tokens, this, _expressions).Parse();
        if (_tokens.Take("union", "all") && Parse() is var second)
        {
            return s => first(s) is var result ? result with { Rows = [.. result.Rows, .. second(s).Rows] } : null!;
        }

        return first;
    }

    public Expression Where() => _tokens.Take("where") ? _expressions.Parse() : _ => true;

    /// <summary>Parses a table, a function or a subquery, with its alias.</summary>
    public Source Table()
    {
        string name = _tokens.Is("(") ? "" : _tokens.Next().Text;
        Query? view = name.Length == 0 ? _tokens.Enclosed(Parse) : _tokens.Is("(") ? Function(name) : null;
        _tokens.Position += _tokens.Is("force", "index") ? 5 : 0;
        _tokens.Take("with", "ordinality");
        _tokens.Take("as");
        string alias = Alias() ?? name;
        string[]? renamed = _tokens.Is("(") ? [.. _tokens.Enclosed(() => _tokens.List(() => _tokens.Next().Text))]
            : name == "unnest" ? [alias]
            : null;
        return outer =>
        {
            if ((view?.Invoke(outer) ?? outer.Find(name) ?? outer.Session.View(name)) is { } relation)
            {
                string[] columns = renamed ?? relation.Columns!;
                return (relation.Rows.ConvertAll(row => outer.With(alias, columns, row)),
                    outer.With(alias, columns, null));
            }

            Table table = outer.Session.TableNamed(name);
            List<Scope> rows = [];
            foreach (Row row in outer.Session.Transaction.RowsOf(table))
            {
                if (outer.Session.Transaction.Sees(row) is { } values)
                {
                    rows.Add(outer.With(alias, table.Columns, values, row));
                }
            }

            return (rows, outer.With(alias, table.Columns, null, new Row(table, "")));
        };
    }

    /// <summary>Parses the list after SELECT or RETURNING.</summary>
    public (string[] Names, Func<Scope, object?[]> Of) Columns()
    {
        if (_tokens.Take("*"))
        {
            return ([], s => s.Values!);
        }

        List<(string Name, Expression Value)> all = _tokens.Is(")") || _tokens.Is("from") ? [] : _tokens.List(() =>
        {
            (string name, Expression value) = (_tokens.Current.Text.Split('.')[^1], _expressions.Parse());
            return (_tokens.Take("as") ? _tokens.Next().Text : name, value);
        });
        return ([.. all.Select(one => one.Name)], s => [.. all.Select(one => one.Value(s))]);
    }

    private static string KeyOf(IEnumerable<object?> values) => string.Join('\0', values.Select(Text));

    private static bool IsLocked(Scope row) => row.Row!.Owner is { } owner && owner != row.Session.Transaction;

    /// <summary>InnoDB's locking reads also meet the new rows of open and prepared transactions.</summary>
    private static IEnumerable<Scope> Uncommitted(Scope nulls) =>
        from row in nulls.Row!.Table.Rows.Values
        where !nulls.Session.Server.IsPostgreSql && row is { Committed: null, Pending: not null }
        select nulls.With("", nulls.Columns, row.Pending, row);

    private string? Alias() => _tokens.Current is { Kind: TokenKind.Word, Text: var word } && !Reserved.Contains(word)
        ? _tokens.Next().Text
        : null;

    private Query Function(string name)
    {
        List<Expression> arguments = _expressions.Arguments();
        return s => name == "unnest"
            ? Relation.Of("item number", ((object?[])arguments[0](s)!).Select((item, i) => new[] { item, i + 1L }))
            : s.Session.View(name) ?? Relation.Of(name, [[s.Session.Call(name, [.. arguments.Select(one => one(s))])]]);
    }

    private Source From()
    {
        Source all = _tokens.Take("from") ? Table() : s => s.With("", [], null) is var one ? ([one], one) : default;
        bool isLeft;
        while ((isLeft = _tokens.Take("left", "join")) || _tokens.Take("join") || _tokens.Take(","))
        {
            all = Join(all, Table(), _tokens.Take("on") ? _expressions.Parse() : _ => true, isLeft);
        }

        return all;

        static Source Join(Source left, Source right, Expression on, bool isLeft) => outer =>
        {
            (List<Scope> rows, Scope nulls) = left(outer);
            List<Scope> joined = [];
            foreach ((List<Scope> all, Scope missing) in rows.Select(row => right(row)))
            {
                List<Scope> matches = all.FindAll(one => IsTrue(on(one)));
                joined.AddRange(matches.Count == 0 && isLeft ? [missing] : matches);
            }

            return (joined, nulls);
        };
    }

    private Query Select()
    {
        bool isDistinct = _tokens.Take("distinct");
        _expressions.HasAggregate = false;
        (string[] names, Func<Scope, object?[]> project) = Columns();
        bool hasAggregate = _expressions.HasAggregate;
        (Source from, Expression where) = (From(), Where());
        List<Expression> groups = _tokens.Take("group", "by") ? _tokens.List(_expressions.Parse) : [];
        List<Expression> order = _tokens.Take("order", "by") ? _tokens.List(_expressions.Parse) : [];
        int direction = _tokens.Take("desc") ? -1 : 1;
        Expression? limit = _tokens.Take("limit") ? _expressions.Parse() : null;
        bool locks = _tokens.Take("for", "update") || _tokens.Take("for", "no", "key", "update");
        (bool skipsLocked, bool failsIfLocked) = (_tokens.Take("skip", "locked"), _tokens.Take("nowait"));
        Comparer<object?> comparer = Comparer<object?>.Create((x, y) => direction * (Compare(x, y) ?? 0));
        return s =>
        {
            (List<Scope> all, Scope nulls) = from(s);
            List<Scope> rows = all.FindAll(row => IsTrue(where(row)) && !(skipsLocked && IsLocked(row)));
            if (failsIfLocked && rows.Concat(Uncommitted(nulls)).Any(row => IsLocked(row) && IsTrue(where(row))))
            {
                throw s.Session.Error(ErrorCode.LockTimeout);
            }

            if (groups.Count > 0)
            {
                rows = [.. rows.GroupBy(row => KeyOf(groups.Select(one => one(row))))
                    .Select(group => WithGroup(group.First(), [.. group]))];
            }
            else if (hasAggregate)
            {
                rows = [WithGroup(nulls, rows)];
            }

            rows = Enumerable.Reverse(order)
                .Aggregate(rows, (sorted, key) => [.. sorted.OrderBy(row => key(row), comparer)]);
            rows = limit is null ? rows : [.. rows.Take((int)Number(limit(s)))];
            rows.ForEach(row => _ = locks && s.Session.Transaction.Lock(row.Row!));
            List<object?[]> result = rows.ConvertAll(row => project(row));
            return new Relation(names, isDistinct ? [.. result.DistinctBy(KeyOf)] : result);
        };

        static Scope WithGroup(Scope row, List<Scope> group)
        {
            row.Group = group;
            return row;
        }
    }
}
