using System.Buffers;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.MySql;

namespace Ccr.Resources.Xa;

/// <summary>A table that a statement writes to.</summary>
/// <param name="Name">The quoted name, with its database if the SQL names one.</param>
/// <param name="Column">If set, the table is written only if it has this column.</param>
internal readonly record struct WrittenTable(string Name, string? Column = null);

/// <summary>
/// Finds the targets of INSERT, REPLACE, UPDATE, DELETE and LOAD in the SQL of MySQL and MariaDB. It does not see the
/// writes of routines, triggers, views and dynamic SQL.
/// </summary>
internal sealed class WrittenTables
{
    private const int CacheSize = 256, CachedCharsMax = 2_000;

    /// <summary>An application repeats a few texts. A text replaces the one with the same hash.</summary>
    private static readonly Parsed?[] Cache = new Parsed?[CacheSize];

    private static readonly SearchValues<string> Verbs =
        SearchValues.Create(["INSERT", "REPLACE", "UPDATE", "DELETE", "LOAD"], StringComparison.OrdinalIgnoreCase);

    private readonly List<WrittenTable> _found = [];
    private string? _database;
    private SqlCursor _words;

    /// <summary>
    /// Returns none if the first statement reads ROW_COUNT(), because a look at a table would change that value.
    /// </summary>
    public static WrittenTable[] Of(SqlScript sql)
    {
        if (sql.Text.Length > CachedCharsMax)
        {
            return Parse(sql);
        }

        ref Parsed? cached = ref Cache[(uint)StringComparer.Ordinal.GetHashCode(sql.Text) % CacheSize];
        return (cached is { } known && known.Sql == sql ? known : cached = new(sql, Parse(sql))).Tables;
    }

    private static WrittenTable[] Parse(SqlScript sql)
    {
        if (!sql.Text.AsSpan().ContainsAny(Verbs)
            || SqlScript.CodeOf(sql.First).Any(static token => token.IsCallOf("ROW_COUNT")))
        {
            return [];
        }

        WrittenTables tables = new();
        foreach (SqlCursor statement in sql.Statements())
        {
            tables.ReadStatement(statement);
        }

        return [.. tables._found];
    }

    /// <summary>The verb need not be the first word, as after WITH or IF ... THEN.</summary>
    private void ReadStatement(SqlCursor statement)
    {
        _words = SqlVerbs.VerbOf(statement);
        if (_words.Take("USE") && _words.IsName)
        {
            _database = _words.Value;
        }

        bool isDone = _words.IsAny("EXPLAIN", "DESCRIBE", "DESC", "SHOW", "CREATE", "SELECT") || ReadWrite();
        while (!isDone && !_words.IsAtEnd)
        {
            _words.Skip();
            isDone = !_words.Follows(".", "FOR", "?") && ReadWrite();
        }
    }

    private bool ReadWrite()
    {
        if (_words.Take("UPDATE"))
        {
            SkipAny("LOW_PRIORITY", "IGNORE");
            ReadAssignments(ReadReferences());
        }
        else if (_words.Take("DELETE"))
        {
            ReadDelete();
        }
        else if ((_words.IsAny("INSERT", "REPLACE") && !_words.Next.Is("("))
            || (_words.Is("INTO") && _words.Next.Is("TABLE")))
        {
            _words.Advance();
            SkipAny("LOW_PRIORITY", "DELAYED", "HIGH_PRIORITY", "IGNORE", "INTO", "TABLE");
            Add(TakeName());
        }
        else
        {
            return false;
        }

        return true;
    }

    private void ReadDelete()
    {
        SkipAny("LOW_PRIORITY", "QUICK", "IGNORE");
        _words.Take("FROM");
        List<string[]> targets = [];
        do
        {
            targets.Add(TakeName());
        }
        while (_words.Take(","));

        List<Reference> references = _words.Take("FROM", "USING") ? ReadReferences() : [];
        targets.ForEach(target => Add(Resolve(target, references)));
    }

    /// <summary>Reads a list of tables and joins. Derived tables cannot be written, and are left out.</summary>
    private List<Reference> ReadReferences()
    {
        List<Reference> references = [];
        for (bool expectsTable = true; !_words.IsAtEnd && !_words.IsAny("SET", "WHERE");)
        {
            if (expectsTable && _words.Is("(") && !_words.Next.IsAny("SELECT", "WITH"))
            {
                _words.Advance(); // a nested join
            }
            else if (expectsTable && _words.IsName)
            {
                string[] name = TakeName();
                if (_words.Take("PARTITION"))
                {
                    _words.Skip();
                }

                // A keyword that is taken for an alias does no harm, because no column is qualified with it.
                _words.Take("AS");
                references.Add(new(name, _words.IsName ? _words.Value! : ""));
                expectsTable = false;
            }
            else
            {
                expectsTable = _words.IsAny(",", "JOIN", "STRAIGHT_JOIN") && !_words.Follows("FOR");
                _words.Skip();
            }
        }

        return references;
    }

    private void ReadAssignments(List<Reference> references)
    {
        if (references is [var only])
        {
            Add(only.Name);
            return;
        }

        while (_words.Take("SET", ","))
        {
            string[] column = TakeName();
            if (column is [string unqualified])
            {
                references.ForEach(one => Add(one.Name, unqualified));
            }
            else if (column is [_, ..])
            {
                Add(Resolve(column[..^1], references));
            }

            _words.SkipTo(",", "WHERE", "ORDER");
        }
    }

    /// <summary>Returns the table for an alias, or for a name without its database.</summary>
    private static string[] Resolve(string[] name, List<Reference> references) => name is not [string single] ? name
        : (references.Find(one => one.Alias == single) ?? references.Find(one => one.Name[^1] == single)
            ?? references.Find(one => one.Alias.Equals(single, StringComparison.OrdinalIgnoreCase)))?.Name ?? name;

    private void Add(string[] name, string? column = null)
    {
        string[] whole = name is [_] && _database is not null ? [_database, .. name] : name;
        WrittenTable table = new(string.Join('.', whole.Select(MySqlAssignment.Quoted)), column);
        if (name.Length > 0 && !_found.Contains(table))
        {
            _found.Add(table);
        }
    }

    /// <summary>Takes the parts of a qualified name, and a ".*" behind them.</summary>
    private string[] TakeName()
    {
        List<string> parts = [];
        while (_words.IsName)
        {
            parts.Add(_words.Value!);
            _words.Advance();
            if (!_words.Take(".") || _words.Take("*"))
            {
                break;
            }
        }

        return [.. parts];
    }

    private void SkipAny(params ReadOnlySpan<string> words)
    {
        while (_words.IsAny(words))
        {
            _words.Advance();
        }
    }

    private sealed record Reference(string[] Name, string Alias);

    private sealed record Parsed(SqlScript Sql, WrittenTable[] Tables);
}
