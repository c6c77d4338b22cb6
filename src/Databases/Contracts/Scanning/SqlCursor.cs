using System.Text;

namespace Ccr.Databases.Contracts.Scanning;

/// <summary>
/// A position at a token of a text. A copy keeps its own position. Only <see cref="NextStatement"/> passes the end of a
/// statement.
/// </summary>
internal struct SqlCursor
{
    public SqlCursor(SqlScript script)
    {
        Script = script;
        Token = script.Scanner.Scan(script.Text, default);
        SkipSemicolons();
    }

    /// <summary>A statement can change how the server reads the following ones, and so the scanner.</summary>
    public SqlScript Script { readonly get; set; }

    public SqlToken Token { readonly get; private set; }

    public SqlToken Previous { readonly get; private set; }

    public readonly TokenKind Kind => Token.Kind;

    /// <summary>The token as it is written.</summary>
    public readonly ReadOnlySpan<char> Text => Script.Text.AsSpan(Token.Start..Token.End);

    /// <summary>The contents of a literal or a quoted name, and the text of any other token.</summary>
    public readonly string? Value =>
        Kind is TokenKind.Literal or TokenKind.QuotedName ? Script.Scanner.Unquote(Text) : Text.ToString();

    public readonly bool IsName => Kind is TokenKind.Word or TokenKind.QuotedName;

    /// <summary>True after the last token of a statement.</summary>
    public readonly bool IsAtEnd => Kind == TokenKind.None || Script.Text[Token.Start] == ';';

    public readonly bool IsAtEndOfText => Kind == TokenKind.None;

    public readonly SqlCursor Next
    {
        get
        {
            SqlCursor next = this;
            next.Advance();
            return next;
        }
    }

    /// <summary>The previous token. The result does not know its own previous one.</summary>
    public readonly SqlCursor Before => this with { Token = Previous, Previous = default };

    /// <summary>The position after the statement's last token.</summary>
    public readonly SqlCursor End
    {
        get
        {
            SqlCursor end = this;
            while (!end.IsAtEnd)
            {
                end.Advance();
            }

            return end;
        }
    }

    /// <summary>The text from the previous token to the statement's end, with its comments.</summary>
    public readonly string Rest => Script.Text[Previous.End..End.Token.Start];

    /// <summary>True if the token is this word, in any case, or this symbol. Quotes are part of a token.</summary>
    public readonly bool Is(string token) =>
        Token.End - Token.Start == token.Length && Ascii.EqualsIgnoreCase(Text, token);

    public readonly bool IsAny(params ReadOnlySpan<string> tokens) => Matches(Token, tokens);

    /// <summary>True if the previous token is one of these.</summary>
    public readonly bool Follows(params ReadOnlySpan<string> tokens) => Matches(Previous, tokens);

    /// <summary>True for a name, quoted or not, that a parenthesis follows.</summary>
    public readonly bool IsCallOf(string function) =>
        (Is(function) || (Kind == TokenKind.QuotedName && Text[1..^1].SequenceEqual(function))) && Next.Is("(");

    public void Advance()
    {
        if (!IsAtEnd)
        {
            Step();
        }
    }

    /// <summary>Skips the token if it is one of these.</summary>
    public bool Take(params ReadOnlySpan<string> tokens)
    {
        bool isThere = IsAny(tokens);
        if (isThere)
        {
            Advance();
        }

        return isThere;
    }

    /// <summary>Skips one token, or a pair of parentheses or brackets with its contents.</summary>
    public void Skip()
    {
        int depth = 0;
        do
        {
            if (IsAny("(", "["))
            {
                depth++;
            }
            else if (IsAny(")", "]"))
            {
                depth--;
            }

            Advance();
        }
        while (depth > 0 && !IsAtEnd);
    }

    /// <summary>Skips to the first of these tokens outside parentheses. False if the statement ends first.</summary>
    public bool SkipTo(params ReadOnlySpan<string> tokens)
    {
        while (!IsAtEnd && !IsAny(tokens))
        {
            Skip();
        }

        return !IsAtEnd;
    }

    /// <summary>Moves from a statement's first token to that of the next statement that is not empty.</summary>
    public void NextStatement()
    {
        // Most texts are one statement. If nothing follows the next semicolon, the rest needs no scan.
        ReadOnlySpan<char> rest = Script.Text.AsSpan(Token.Start);
        int semicolon = rest.IndexOf(';');
        if (semicolon < 0 || !rest[(semicolon + 1)..].ContainsAnyExcept(" \r\n"))
        {
            (Previous, Token) = (default, new(TokenKind.None, Script.Text.Length, Script.Text.Length));
            return;
        }

        this = Script.Scanner.SkipStatement(this);
        SkipSemicolons();
    }

    /// <summary>Moves from a semicolon to the first other token.</summary>
    public void SkipSemicolons()
    {
        while (Is(";"))
        {
            Step();
        }
    }

    private void Step() => (Previous, Token) = (Token, Script.Scanner.Scan(Script.Text, Token));

    private readonly bool Matches(SqlToken token, ReadOnlySpan<string> candidates)
    {
        ReadOnlySpan<char> text = Script.Text.AsSpan(token.Start..token.End);
        foreach (string candidate in candidates)
        {
            if (candidate.Length == text.Length && Ascii.EqualsIgnoreCase(text, candidate))
            {
                return true;
            }
        }

        return false;
    }
}
