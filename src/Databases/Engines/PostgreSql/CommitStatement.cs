namespace Ccr.Resources.Xa;

/// <summary>A statement for a <see cref="CommitSender"/>. The senders skip one without a text.</summary>
/// <param name="Head">The statement's text before the value.</param>
/// <param name="Value">The name of a branch or the key of a decision, which the sender quotes; or null.</param>
/// <param name="Tail">The statement's text after the value.</param>
internal readonly record struct CommitStatement(string? Head, string? Value = null, string Tail = "")
{
    /// <summary>True if the statement returns a row, which goes to <see cref="CommitSender.Values"/>.</summary>
    public bool HasRow { get; init; }

    /// <summary>The value of $1, in a statement that stays prepared. Only ADO.NET can send it.</summary>
    public Guid? Parameter { get; init; }

    public static implicit operator CommitStatement(string? text) => new(text);

    public static int CountOf(ReadOnlySpan<CommitStatement> statements)
    {
        int count = 0;
        foreach (ref readonly CommitStatement statement in statements)
        {
            count += statement.Head is null ? 0 : 1;
        }

        return count;
    }

    /// <summary>True if the value needs no more than quotes, as Ccr's own names do.</summary>
    public static bool IsPlain(string value) => value.Length <= XaName.GidOctetsMax
        && !value.AsSpan().ContainsAnyExceptInRange(' ', '~') && !value.AsSpan().ContainsAny('\'', '\\');

    public override string ToString() => Value is null ? Head + Tail
        : IsPlain(Value) ? $"{Head}'{Value}'{Tail}"
        : Head + SqlText.Literal(Value) + Tail;
}
