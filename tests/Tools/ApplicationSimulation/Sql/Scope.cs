using Ccr.ApplicationSimulation.Servers;

namespace Ccr.ApplicationSimulation.Sql;

internal delegate object? Expression(Scope scope);

internal delegate Relation Query(Scope scope);

/// <summary>The result of a statement. It has no columns if the statement returns no rows.</summary>
internal sealed record Relation(string[]? Columns, List<object?[]> Rows, int Changed = -1)
{
    public static Relation None => new(null, []);

    /// <param name="columns">Their names, separated by spaces.</param>
    /// <param name="rows">The rows.</param>
    public static Relation Of(string columns, params IEnumerable<object?[]> rows) => new(columns.Split(' '), [.. rows]);
}

/// <summary>What an expression can refer to: one row of one table, and the scopes around it.</summary>
internal sealed class Scope(Session session, IReadOnlyDictionary<string, object?> parameters)
{
    public Session Session => session;

    public IReadOnlyDictionary<string, object?> Parameters => parameters;

    public string[] Columns { get; private init; } = [];

    /// <summary>Null on the missing side of a left join.</summary>
    public object?[]? Values { get; private init; }

    /// <summary>The stored row, if the table is not a view.</summary>
    public Row? Row { get; private init; }

    /// <summary>The rows that an aggregate is computed from.</summary>
    public IReadOnlyList<Scope> Group { get; set; } = [];

    private Scope? Outer { get; init; }

    private string Alias { get; init; } = "";

    private Relation? Named { get; init; }

    public Scope With(string alias, string[] columns, object?[]? values, Row? row = null) =>
        new(session, parameters) { Outer = this, Alias = alias, Columns = columns, Values = values, Row = row };

    /// <summary>Adds the result of a WITH clause.</summary>
    public Scope With(string name, Relation result) =>
        new(session, parameters) { Outer = this, Alias = name, Named = result };

    public Relation? Find(string name) => Named is not null && Alias == name ? Named : Outer?.Find(name);

    public object? Column(string? alias, string name)
    {
        for (Scope? scope = this; scope is not null; scope = scope.Outer)
        {
            if ((alias is null || alias == scope.Alias) && Array.IndexOf(scope.Columns, name) is >= 0 and int index)
            {
                return scope.Values?[index];
            }
        }

        throw new NotSupportedException($"There is no column {name}.");
    }
}
