namespace Ccr.Databases.Contracts.Scanning;

internal enum TokenKind : byte
{
    /// <summary>The start or the end of the text.</summary>
    None,

    /// <summary>A keyword, a name without quotes, or a number.</summary>
    Word,
    QuotedName,
    Literal,

    /// <summary>A variable or a parameter that the server's lexer knows, such as @total or $1.</summary>
    Variable,

    /// <summary>One character of punctuation, or one of the operators :: and :=.</summary>
    Symbol,

    /// <summary>A literal or a quoted name that has no end. The server rejects its statement.</summary>
    Unclosed,
}

/// <summary>A part of a text of SQL. White space and comments are no tokens.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Start">The index of its first character.</param>
/// <param name="End">The index after its last character.</param>
/// <param name="IsInComment">True within a comment that the server executes, as MySQL does with /*! ... */.</param>
internal readonly record struct SqlToken(TokenKind Kind, int Start, int End, bool IsInComment = false);
