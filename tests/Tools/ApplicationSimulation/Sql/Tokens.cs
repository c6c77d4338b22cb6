using System.Text;

namespace Ccr.ApplicationSimulation.Sql;

internal enum TokenKind
{
    Word,
    Text,
    Literal,
    Parameter,
    Symbol,
    End,
}

/// <param name="Kind">Its class.</param>
/// <param name="Text">A word is in lower case, and includes its qualifiers: "ccr.decisions".</param>
/// <param name="Value">That of a number or of a hexadecimal string.</param>
internal readonly record struct Token(TokenKind Kind, string Text, object? Value = null);

/// <summary>The tokens of one statement, and the parser's position in them.</summary>
internal sealed class Tokens(List<Token> all)
{
    private static readonly string[] Pairs = ["::", "||", "<>", "<=", ">=", "<<"];

    public int Position { get; set; }

    public Token Current => Position < all.Count ? all[Position] : new(TokenKind.End, "");

    /// <summary>Splits a text into its statements.</summary>
    public static List<Tokens> Split(string sql)
    {
        List<List<Token>> statements = [[]];
        for (int at = 0; at < sql.Length;)
        {
            if (sql[at] == ';')
            {
                statements.Add([]);
                at++;
            }
            else if (Read(sql, ref at) is { } token)
            {
                statements[^1].Add(token);
            }
        }

        return [.. statements.Where(one => one.Count > 0).Select(one => new Tokens(one))];
    }

    public Token Next() => all[Position++];

    public bool Is(params ReadOnlySpan<string> words)
    {
        for (int i = 0; i < words.Length; i++)
        {
            if (Position + i >= all.Count || all[Position + i] is not { Kind: TokenKind.Word or TokenKind.Symbol } token
                || token.Text != words[i])
            {
                return false;
            }
        }

        return true;
    }

    public bool Take(params ReadOnlySpan<string> words)
    {
        bool isThere = Is(words);
        Position += isThere ? words.Length : 0;
        return isThere;
    }

    public void Expect(params ReadOnlySpan<string> words)
    {
        if (!Take(words))
        {
            throw new NotSupportedException($"Expected '{string.Join(' ', words)}' at '{Current.Text}'.");
        }
    }

    /// <summary>Parses items that are separated by commas.</summary>
    public List<T> List<T>(Func<T> parse)
    {
        List<T> items = [parse()];
        while (Take(","))
        {
            items.Add(parse());
        }

        return items;
    }

    /// <summary>Parses something in parentheses.</summary>
    public T Enclosed<T>(Func<T> parse)
    {
        Expect("(");
        T parsed = parse();
        Expect(")");
        return parsed;
    }

    /// <summary>Returns the tokens that are left, and moves to the end.</summary>
    public List<Token> Rest()
    {
        List<Token> rest = all[Position..];
        Position = all.Count;
        return rest;
    }

    private static Token? Read(string sql, ref int at)
    {
        ReadOnlySpan<char> rest = sql.AsSpan(at);
        int skipped = rest switch
        {
            ['/', '*', 'M', '!', ' ', ..] => 4, // MariaDB executes the content
            ['/', '*', 'M', '!', '1', '0', ..] => 10, // the model has version 10.11
            ['/', '*', ..] => rest.IndexOf("*/") + 2,
            ['*', '/', ..] => 2,
            _ => char.IsWhiteSpace(rest[0]) ? 1 : 0,
        };
        if (skipped > 0)
        {
            at += skipped;
            return null;
        }

        switch (rest)
        {
            case ['\'', ..]:
                return new(TokenKind.Text, ReadText(sql, ref at));
            case ['x' or 'X', '\'', ..]:
                at++;
                return new(TokenKind.Literal, "", Convert.FromHexString(ReadText(sql, ref at)));
            case [>= '0' and <= '9', ..]:
                string digits = ReadWhile(sql, ref at, static c => char.IsAsciiDigit(c) || c == '.');
                return new(
                    TokenKind.Literal, digits, long.TryParse(digits, out long n) ? n : (object)decimal.Parse(digits));
            case ['@' or '$', not '@', ..]:
                at++;
                return new(TokenKind.Parameter, ReadWhile(sql, ref at, IsOfWord));
            case [var first, ..] when IsOfWord(first):
                return new(TokenKind.Word, ReadWhile(sql, ref at, IsOfWord).ToLowerInvariant()
                    .Replace("`", "", StringComparison.Ordinal).Replace("pg_catalog.", "", StringComparison.Ordinal));
            default:
                string symbol = Pairs.Contains(rest[..Math.Min(2, rest.Length)].ToString())
                    ? rest[..2].ToString()
                    : rest[..1].ToString();
                at += symbol.Length;
                return new(TokenKind.Symbol, symbol);
        }
    }

    private static bool IsOfWord(char c) => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '`' or '@';

    private static string ReadWhile(string sql, ref int at, Func<char, bool> belongs)
    {
        int start = at;
        while (at < sql.Length && belongs(sql[at]))
        {
            at++;
        }

        return sql[start..at];
    }

    private static string ReadText(string sql, ref int at)
    {
        StringBuilder text = new();
        while (true)
        {
            int end = sql.IndexOf('\'', at + 1);
            text.Append(sql, at + 1, end - at - 1);
            at = end + 1;
            if (at == sql.Length || sql[at] != '\'')
            {
                return text.ToString();
            }

            text.Append('\'');
        }
    }
}
