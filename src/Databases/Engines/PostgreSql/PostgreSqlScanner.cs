using System.Text;

namespace Ccr.Resources.Xa;

/// <summary>
/// Finds the statements that end a transaction block. It reads comments, literals and names by the rules of
/// PostgreSQL's lexer (scan.l), in linear time. It does not check the syntax.
/// </summary>
internal ref struct PostgreSqlScanner
{
    private readonly bool _hasStandardStrings;
    private ReadOnlySpan<char> _rest;

    /// <summary>The current token. It is empty at the end of the text. Of a literal it is only a quote.</summary>
    private ReadOnlySpan<char> _token;

    private PostgreSqlScanner(ReadOnlySpan<char> sql, bool hasStandardStrings)
    {
        _rest = sql;
        _hasStandardStrings = hasStandardStrings;
        Advance();
    }

    public readonly ReadOnlySpan<char> Token => _token;

    /// <summary>The text from the current token on.</summary>
    public ReadOnlySpan<char> Rest { get; private set; }

    /// <summary>True after the last token of a statement.</summary>
    public readonly bool IsAtEnd => _token is "" or ";";

    /// <summary>True if the text has a statement that commits, rolls back or prepares the transaction.</summary>
    /// <param name="sql">Any number of statements.</param>
    /// <param name="hasStandardStrings">The session's standard_conforming_strings.</param>
    public static bool EndsTransaction(ReadOnlySpan<char> sql, bool hasStandardStrings) =>
        Any(sql, hasStandardStrings, static statement => statement.TakeEnding());

    /// <summary>True if a statement passes the test, which gets a scanner at the statement's first token.</summary>
    public static bool Any(ReadOnlySpan<char> sql, bool hasStandardStrings, Func<PostgreSqlScanner, bool> test)
    {
        PostgreSqlScanner scanner = new(sql, hasStandardStrings);

        // Each round begins at a statement. In the body of a routine, END closes the body, and nothing is executed.
        for (int bodies = 0; !scanner._token.IsEmpty;)
        {
            if (bodies > 0 && scanner.Take("END"))
            {
                bodies--;
            }
            else if (bodies == 0 && !scanner.IsAtEnd && test(scanner))
            {
                return true;
            }

            bodies += scanner.SkipToNextStatement() ? 1 : 0;
        }

        return false;
    }

    private static bool IsLetter(char one) => char.IsAsciiLetter(one) || one == '_' || !char.IsAscii(one);

    private static bool IsSpace(char one) => one is ' ' or (>= '\t' and <= '\r');

    /// <summary>Returns the length of the name at the start of the text, or 0.</summary>
    private static int NameLength(ReadOnlySpan<char> text, bool allowsDollar)
    {
        int length = 0;
        while (length < text.Length && (IsLetter(text[length])
            || (length > 0 && (char.IsAsciiDigit(text[length]) || (allowsDollar && text[length] == '$')))))
        {
            length++;
        }

        return length;
    }

    /// <summary>Returns the text after the first <paramref name="end"/>. It is empty if there is none.</summary>
    private static ReadOnlySpan<char> After(ReadOnlySpan<char> text, ReadOnlySpan<char> end) =>
        text.IndexOf(end) is >= 0 and int at ? text[(at + end.Length)..] : default;

    /// <summary>Skips white space and line comments. A carriage return ends a line too.</summary>
    private static ReadOnlySpan<char> AfterSpace(ReadOnlySpan<char> text)
    {
        while (text is ['-', '-', ..] || (!text.IsEmpty && IsSpace(text[0])))
        {
            text = text[0] != '-' ? text[1..] : text.IndexOfAny('\n', '\r') is >= 0 and int end ? text[end..] : default;
        }

        return text;
    }

    /// <summary>Skips the block comment at the start of the text. Block comments nest.</summary>
    private static ReadOnlySpan<char> AfterComment(ReadOnlySpan<char> text)
    {
        int depth = 0;
        do
        {
            int change = text is ['/', '*', ..] ? 1 : text is ['*', '/', ..] ? -1 : 0;
            depth += change;
            text = text[(change == 0 ? 1 : 2)..];
        }
        while (depth > 0 && !text.IsEmpty);
        return text;
    }

    /// <summary>
    /// Skips a string whose opening quote was read. A quote on a later line continues the string, with its escapes.
    /// </summary>
    private static ReadOnlySpan<char> AfterString(ReadOnlySpan<char> text, bool hasEscapes)
    {
        while (text.IndexOfAny('\'', hasEscapes ? '\\' : '\'') is >= 0 and int at)
        {
            ReadOnlySpan<char> after = text[(at + 1)..];
            if (text[at] == '\\' || after is ['\'', ..])
            {
                text = after.IsEmpty ? after : after[1..];
                continue;
            }

            text = AfterSpace(after);
            if (text is not ['\'', ..] || !after[..^text.Length].ContainsAny('\n', '\r'))
            {
                return text;
            }

            text = text[1..];
        }

        return default;
    }

    /// <summary>COMMIT PREPARED and ROLLBACK PREPARED are about another transaction.</summary>
    public bool TakeEnding()
    {
        if (Take("PREPARE"))
        {
            // Without a literal, this prepares a statement with the name "transaction".
            return Take("TRANSACTION") && !Take("AS") && !Take("(");
        }

        if (Take("ROLLBACK"))
        {
            _ = Take("WORK") || Take("TRANSACTION");
            return !Take("TO") && !Take("PREPARED");
        }

        return Take("COMMIT") ? !Take("PREPARED") : Take("END") || Take("ABORT");
    }

    /// <summary>Returns true if the next statement is the first in the BEGIN ATOMIC body of a routine.</summary>
    private bool SkipToNextStatement()
    {
        bool isRoutine = Take("CREATE") && (!Take("OR") || Take("REPLACE")) && (Take("FUNCTION") || Take("PROCEDURE"));
        for (int depth = 0; !_token.IsEmpty && !Take(";");)
        {
            depth += _token is "(" ? 1 : _token is ")" ? -1 : 0;
            if (!(isRoutine && depth == 0 && Take("BEGIN")))
            {
                Advance();
            }
            else if (Take("ATOMIC"))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Skips the current token if it is this one, in any case.</summary>
    public bool Take(string token)
    {
        bool isThere = Ascii.EqualsIgnoreCase(_token, token);
        if (isThere)
        {
            Advance();
        }

        return isThere;
    }

    /// <summary>Skips the current token.</summary>
    public void Advance()
    {
        ReadOnlySpan<char> text = AfterSpace(_rest);
        while (text is ['/', '*', ..])
        {
            text = AfterSpace(AfterComment(text));
        }

        bool isEscapeString = text is ['E' or 'e', '\'', ..];
        text = isEscapeString ? text[1..] : text;
        Rest = text;
        _token = text.IsEmpty ? text : text[..Math.Max(1, NameLength(text, allowsDollar: true))];
        _rest = text[_token.Length..];
        if (_token is "'")
        {
            _rest = AfterString(_rest, isEscapeString || !_hasStandardStrings);
        }
        else if (_token is "\"")
        {
            _rest = After(_rest, _token); // a doubled quote reads as two names, which hide the same text
        }
        else if (_token is "$" && NameLength(_rest, allowsDollar: false) is int tag && _rest[tag..] is ['$', ..])
        {
            // A tag has no dollar sign, so partial matches cannot overlap, and the search is linear.
            _rest = After(_rest[(tag + 1)..], text[..(tag + 2)]);
        }
    }
}
