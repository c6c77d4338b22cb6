using System.Text;
using Ccr.Resources.Xa;

namespace Ccr.Sidecar;

/// <summary>The rest of one statement, as tokens and names. A copy keeps its own position.</summary>
internal ref struct SqlWords
{
    /// <summary>PostgreSQL cuts longer names short.</summary>
    private const int NameBytes = 63;

    private PostgreSqlScanner _scanner;

    private SqlWords(PostgreSqlScanner scanner) => _scanner = scanner;

    /// <summary>The current token. Of a literal it is only a quote.</summary>
    public readonly ReadOnlySpan<char> Token => _scanner.Token;

    /// <summary>The text from the current token on, with all later statements.</summary>
    public readonly ReadOnlySpan<char> Rest => _scanner.Rest;

    public readonly bool IsAtEnd => _scanner.IsAtEnd;

    /// <summary>The text from the current token to the statement's end.</summary>
    public readonly string Text
    {
        get
        {
            SqlWords end = this;
            while (!end.IsAtEnd)
            {
                end.Advance();
            }

            return Rest[..^end.Rest.Length].ToString();
        }
    }

    /// <summary>Passes each statement of the text to <paramref name="read"/>, until that returns true.</summary>
    public static void ReadEach(string sql, bool hasStandardStrings, Func<SqlWords, bool> read) =>
        PostgreSqlScanner.Any(sql, hasStandardStrings, scanner => read(new(scanner)));

    public void Advance() => _scanner.Advance();

    /// <summary>Skips the current token if it is this one, in any case.</summary>
    public bool Take(string token) => _scanner.Take(token);

    /// <summary>True if the statement commits, rolls back or prepares the transaction.</summary>
    public bool TakeEnding() => _scanner.TakeEnding();

    /// <summary>Reads a name, which is in lower case unless it is quoted.</summary>
    public string TakeName()
    {
        StringBuilder name = new();
        if (Token is not "\"" && !IsAtEnd)
        {
            name.Append(SettingSql.Canonical(Token.ToString()));
            Advance();
        }
        else
        {
            // The scanner reads a doubled quote as the border between two names.
            for (bool goesOn = !IsAtEnd; goesOn; Advance())
            {
                ReadOnlySpan<char> text = Rest[1..];
                int end = text.IndexOf('"') is >= 0 and int at ? at : text.Length;
                goesOn = text[end..] is ['"', '"', ..];
                name.Append(text[..(goesOn ? end + 1 : end)]);
            }
        }

        return name.ToString(0, Math.Min(name.Length, NameBytes));
    }

    /// <summary>Reads the name with which the statement ends. Null for ALL.</summary>
    public string? TakeLastName()
    {
        string? name = "";
        while (!IsAtEnd)
        {
            name = Take("ALL") ? null : TakeName();
        }

        return name;
    }
}
