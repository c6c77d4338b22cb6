using Ccr.ApplicationSimulation.Servers;
using static Ccr.ApplicationSimulation.Sql.Values;

namespace Ccr.ApplicationSimulation.Sql;

/// <summary>Compiles INSERT, REPLACE, UPDATE, DELETE and CREATE to a delegate.</summary>
internal sealed class ChangeParser(Tokens tokens, QueryParser queries, ExpressionParser expressions)
{
    private delegate object?[]? Change(Scope row);

    public Query Parse() => tokens.Next().Text switch
    {
        "insert" => Insert(onConflict: tokens.Take("ignore") ? _ => null : null),
        "replace" => Insert(onConflict: row => [.. row.Columns.Select(name => row.Column("excluded", name))]),
        "update" when (queries.Table(), tokens.Take("set"), Assignments()) is var (table, _, set) => Modify(table, set),
        "delete" when tokens.Take("from") || (tokens.Next(), tokens.Take("from")).Item2 =>
            Modify(queries.Table(), _ => null),
        "create" when tokens.Take("table") => CreateTable(),
        "create" or "comment" when tokens.Rest() is var _ => _ => Relation.None,
        var word => throw new NotSupportedException($"No statement begins with '{word}'."),
    };

    private Query Modify(QueryParser.Source table, Change change)
    {
        (Expression where, Func<Scope, List<object?[]>, string[], Relation> result) = (queries.Where(), Returning());
        return s =>
        {
            (List<Scope> all, Scope nulls) = table(s);
            List<object?[]> changed = [];
            foreach (Scope row in all.FindAll(one => IsTrue(where(one))))
            {
                s.Session.Transaction.Lock(row.Row!);
                object?[]? values = change(row);
                Row target = values is null ? row.Row! : row.Row!.Table.RowOf(values);
                if (target != row.Row)
                {
                    s.Session.Transaction.WaitFor(target);
                    s.Session.Write(
                        row.Row!, target.Committed is null ? null : throw s.Session.Error(ErrorCode.DuplicateKey));
                }

                s.Session.Write(target, values);
                changed.Add(values ?? row.Values!);
            }

            return result(s, changed, nulls.Columns);
        };
    }

    private Query Insert(Change? onConflict)
    {
        tokens.Expect("into");
        string name = tokens.Next().Text;
        List<string>? columns = tokens.Is("(") ? tokens.Enclosed(() => tokens.List(() => tokens.Next().Text)) : null;
        Query source = tokens.Take("values") && tokens.List(expressions.Arguments) is var tuples
            ? s => new Relation([], tuples.ConvertAll(tuple => tuple.Select(value => value(s)).ToArray()))
            : queries.Parse();
        if (tokens.Take("on", "conflict"))
        {
            _ = tokens.Is("(") ? expressions.Arguments() : null;
        }

        onConflict = tokens.Take("do", "nothing") ? _ => null
            : tokens.Take("do", "update", "set") || tokens.Take("on", "duplicate", "key", "update") ? Assignments()
            : onConflict;
        Func<Scope, List<object?[]>, string[], Relation> result = Returning();
        return s =>
        {
            Table table = s.Session.TableNamed(name);
            return result(s, [.. source(s).Rows.Select(given => Add(s, table, given)).OfType<object?[]>()],
                table.Columns);
        };

        object?[]? Add(Scope s, Table table, object?[] given)
        {
            object?[]? values = table.Complete(s, columns ?? [.. table.Columns], given);
            Row row = table.RowOf(values);
            s.Session.Transaction.WaitFor(row);
            if (s.Session.Transaction.Latest(row) is { } old)
            {
                values = (onConflict ?? throw s.Session.Error(ErrorCode.DuplicateKey))(
                    s.With("excluded", table.Columns, values).With(name, table.Columns, old));
            }

            if (values is not null)
            {
                s.Session.Write(row, values);
            }

            return values;
        }
    }

    private Change Assignments()
    {
        List<(string Column, bool, Expression Value)> all =
            tokens.List(() => (tokens.Next().Text, tokens.Take("="), expressions.Parse()));
        return row =>
        {
            object?[] values = [.. row.Values!];
            all.ForEach(one => values[Array.IndexOf(row.Columns, one.Column)] = one.Value(row));
            return values;
        };
    }

    private Func<Scope, List<object?[]>, string[], Relation> Returning()
    {
        if (!tokens.Take("returning"))
        {
            return (_, changed, _) => new(null, [], changed.Count);
        }

        (string[] names, Func<Scope, object?[]> project) = queries.Columns();
        return (s, changed, columns) => new(
            names,
            changed.ConvertAll(row => project(s.With("", ["xmin"], null).With("", columns, row))),
            changed.Count);
    }

    private Query CreateTable()
    {
        tokens.Take("if", "not", "exists");
        string name = tokens.Next().Text;
        List<string> key = [];
        ColumnDefinition[] columns =
            [.. tokens.Enclosed(() => tokens.List(() => Column(key))).OfType<ColumnDefinition>()];
        string comment = tokens.Rest().Find(one => one.Kind == TokenKind.Text).Text ?? "";
        return s =>
        {
            s.Session.CreateTable(name, columns, [.. key], comment);
            return Relation.None;
        };
    }

    /// <summary>Returns null for a key or an index.</summary>
    private ColumnDefinition? Column(List<string> key)
    {
        if (tokens.Take("primary", "key"))
        {
            key.AddRange(tokens.Enclosed(() => tokens.List(() => tokens.Next().Text)));
            return null;
        }

        ColumnDefinition column = new(tokens.Next().Text);
        while (!tokens.Is(",") && !tokens.Is(")"))
        {
            if (tokens.Take("primary", "key"))
            {
                key.Add(column.Name);
            }
            else if (tokens.Is("("))
            {
                expressions.Arguments();
            }
            else
            {
                column = tokens.Take("auto_increment") || tokens.Take("generated", "by", "default", "as", "identity")
                    ? column with { IsSerial = true }
                    : tokens.Take("not", "null") ? column with { IsRequired = true }
                    : tokens.Next().Text == "default" ? column with { Default = expressions.Parse() }
                    : column;
            }
        }

        return column.Name == "key" ? null : column;
    }
}
