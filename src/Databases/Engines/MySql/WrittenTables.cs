using System.Text.RegularExpressions;

namespace Ccr.Resources.Xa;

/// <summary>A table that a statement writes to.</summary>
/// <param name="Name">The quoted name, with its database if the SQL names one.</param>
/// <param name="Column">If set, the table is written only if it has this column.</param>
internal readonly record struct WrittenTable(string Name, string? Column = null);

/// <summary>
/// Finds the targets of INSERT, REPLACE, UPDATE, DELETE and LOAD in the SQL of MySQL and MariaDB. It does not see the
/// writes of routines, triggers, views and dynamic SQL.
/// </summary>
internal sealed partial class WrittenTables
{
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
        | RegexOptions.ExplicitCapture | RegexOptions.IgnorePatternWhitespace;

    private const int CacheSize = 256, CachedCharsMax = 2_000;

    /// <summary>An application repeats a few texts. A text replaces the one with the same hash.</summary>
    private static readonly Parsed?[] Cache = new Parsed?[CacheSize];

    private readonly string _sql;
    private readonly List<Range> _tokens = [];
    private readonly List<WrittenTable> _found = [];
    private string? _database;
    private int _at;

    private WrittenTables(string sql)
    {
        _sql = sql;
        foreach (ValueMatch token in Token().EnumerateMatches(sql))
        {
            if (sql.AsSpan(token.Index, token.Length) is not (['/', '*', ..] or ['-', '-', ..] or ['#', ..] or "*/"))
            {
                _tokens.Add(token.Index..(token.Index + token.Length));
            }
        }
    }

    private bool IsAtEnd => _at >= _tokens.Count || Is(";");

    private bool IsAtName => TextAt(0) is [var first, ..] && (first is '`' or '"' or '_' or '$' or > '\x7f'
        || char.IsAsciiLetterOrDigit(first));

    /// <summary>
    /// Returns none if the first statement reads ROW_COUNT(), because a look at a table would change that value.
    /// </summary>
    public static WrittenTable[] Of(string sql)
    {
        if (sql.Length > CachedCharsMax)
        {
            return Parse(sql);
        }

        ref Parsed? cached = ref Cache[(uint)StringComparer.Ordinal.GetHashCode(sql) % CacheSize];
        return (cached is { } known && known.Sql == sql ? known : cached = new(sql, Parse(sql))).Tables;
    }

    private static WrittenTable[] Parse(string sql) =>
        MayWrite().IsMatch(sql) ? [.. new WrittenTables(sql).Read()] : [];

    private List<WrittenTable> Read()
    {
        for (; !IsAtEnd; _at++)
        {
            if (Is("ROW_COUNT") && Is("(", 1))
            {
                return [];
            }
        }

        for (_at = 0; _at < _tokens.Count; _at++)
        {
            ReadStatement();
        }

        return _found;
    }

    /// <summary>The verb need not be the first word, as after WITH, SET STATEMENT or IF ... THEN.</summary>
    private void ReadStatement()
    {
        _database = Take("USE") && IsAtName ? TakeName()[0] : _database;
        bool isDone = IsAny(["EXPLAIN", "DESCRIBE", "DESC", "SHOW", "CREATE", "SELECT"]), isSet = Is("SET");
        while (!IsAtEnd)
        {
            isDone = isDone || (!Is(".", -1) && (isSet || !Is("FOR", -1)) && ReadWrite());
            Skip();
        }
    }

    private bool ReadWrite()
    {
        if (Take("UPDATE"))
        {
            SkipAny(["LOW_PRIORITY", "IGNORE"]);
            ReadAssignments(ReadReferences());
        }
        else if (Take("DELETE"))
        {
            ReadDelete();
        }
        else if ((IsAny(["INSERT", "REPLACE"]) && !Is("(", 1)) || (Is("INTO") && Is("TABLE", 1)))
        {
            _at++;
            SkipAny(["LOW_PRIORITY", "DELAYED", "HIGH_PRIORITY", "IGNORE", "INTO", "TABLE"]);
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
        SkipAny(["LOW_PRIORITY", "QUICK", "IGNORE"]);
        Take("FROM");
        List<string[]> targets = [];
        do
        {
            targets.Add(TakeName());
        }
        while (Take(","));

        List<Reference> references = Take("FROM") || Take("USING") ? ReadReferences() : [];
        targets.ForEach(target => Add(Resolve(target, references)));
    }

    /// <summary>Reads a list of tables and joins. Derived tables cannot be written, and are left out.</summary>
    private List<Reference> ReadReferences()
    {
        List<Reference> references = [];
        for (bool expectsTable = true; !IsAtEnd && !IsAny(["SET", "WHERE"]);)
        {
            if (expectsTable && Is("(") && !Is("SELECT", 1) && !Is("WITH", 1))
            {
                _at++; // a nested join
            }
            else if (expectsTable && IsAtName)
            {
                string[] name = TakeName();
                if (Take("PARTITION"))
                {
                    Skip();
                }

                // A keyword that is taken for an alias does no harm, because no column is qualified with it.
                Take("AS");
                references.Add(new(name, IsAtName ? Unquoted(TextAt(0)) : ""));
                expectsTable = false;
            }
            else
            {
                expectsTable = IsAny([",", "JOIN", "STRAIGHT_JOIN"]) && !Is("FOR", -1);
                Skip();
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

        while (Take("SET") || Take(","))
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

            while (!IsAtEnd && !IsAny([",", "WHERE", "ORDER"]))
            {
                Skip();
            }
        }
    }

    /// <summary>Returns the table for an alias, or for a name without its database.</summary>
    private static string[] Resolve(string[] name, List<Reference> references) => name is not [string single] ? name
        : (references.Find(one => one.Alias == single) ?? references.Find(one => one.Name[^1] == single)
            ?? references.Find(one => one.Alias.Equals(single, StringComparison.OrdinalIgnoreCase)))?.Name ?? name;

    private void Add(string[] name, string? column = null)
    {
        string[] whole = name is [_] && _database is not null ? [_database, .. name] : name;
        WrittenTable table = new(
            string.Join('.', whole.Select(part => $"`{part.Replace("`", "``", StringComparison.Ordinal)}`")), column);
        if (name.Length > 0 && !_found.Contains(table))
        {
            _found.Add(table);
        }
    }

    /// <summary>Takes the parts of a qualified name, and a ".*" behind them.</summary>
    private string[] TakeName()
    {
        List<string> parts = [];
        while (IsAtName)
        {
            parts.Add(Unquoted(TextAt(0)));
            _at++;
            if (!Take(".") || Take("*"))
            {
                break;
            }
        }

        return [.. parts];
    }

    private static string Unquoted(ReadOnlySpan<char> name) => name is [('`' or '"') and var quote, _, ..]
        ? name[1..^1].ToString().Replace($"{quote}{quote}", $"{quote}", StringComparison.Ordinal)
        : name.ToString();

    /// <summary>Skips one token, or a pair of parentheses with its contents.</summary>
    private void Skip()
    {
        for (int depth = 0; !IsAtEnd;)
        {
            depth += Is("(") ? 1 : Is(")") ? -1 : 0;
            _at++;
            if (depth <= 0)
            {
                break;
            }
        }
    }

    private void SkipAny(ReadOnlySpan<string> words)
    {
        while (IsAny(words))
        {
            _at++;
        }
    }

    private bool Take(string word)
    {
        bool isThere = Is(word);
        _at += isThere ? 1 : 0;
        return isThere;
    }

    private bool IsAny(ReadOnlySpan<string> words)
    {
        foreach (string word in words)
        {
            if (Is(word))
            {
                return true;
            }
        }

        return false;
    }

    private bool Is(string word, int offset = 0) => TextAt(offset).Equals(word, StringComparison.OrdinalIgnoreCase);

    private ReadOnlySpan<char> TextAt(int offset) =>
        (uint)(_at + offset) < (uint)_tokens.Count ? _sql.AsSpan()[_tokens[_at + offset]] : [];

    [GeneratedRegex(@"INSERT|REPLACE|UPDATE|DELETE|LOAD", Options)]
    private static partial Regex MayWrite();

    /// <summary>The start and the end of a versioned comment are tokens, because the server executes it.</summary>
    [GeneratedRegex(
        """
        [@?]*[\w$\u0080-\uffff]+ | '(?>[^'\\]+|\\[\s\S])*' | "(?>[^"\\]+|\\[\s\S]|"")*" | `(?>[^`]+|``)*`
        | /\*M?!\d* | /\*[\s\S]*?\*/ | \*/(?!\*) | --(?=\s|$).* | \#.* | \S
        """,
        Options)]
    private static partial Regex Token();

    private sealed record Reference(string[] Name, string Alias);

    private sealed record Parsed(string Sql, WrittenTable[] Tables);
}
