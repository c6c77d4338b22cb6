using Ccr.Protocol.Messages;

namespace Ccr.Client.Watching;

/// <summary>Why a transaction failed.</summary>
/// <param name="Subject">The database or service, or empty.</param>
/// <param name="Code">The same for failures of one kind, whose texts may differ.</param>
/// <param name="Text">The message.</param>
internal sealed record FailureReason(string Subject, string Code, string Text)
{
    private const int TextMax = 400;

    public string Text { get; } = Text.Length <= TextMax ? Text : string.Concat(Text.AsSpan(0, TextMax), "...");

    /// <summary>A violated constraint. Programs use these on purpose, for example to skip a repeated message.</summary>
    public bool IsOfData => Code is ['2', '3', _, _, _];

    /// <summary>The message, for a sentence that has named the subject.</summary>
    public string Detail => WirePhrases.About(Subject) is var prefix
        && Text.StartsWith(prefix, StringComparison.Ordinal) ? Text[prefix.Length..] : Text;

    /// <summary>On the wire, a database's refusal has its subject only in the text: see WirePhrases.About.</summary>
    public static FailureReason Of(Refusal why, string? subject = null) => new(
        subject ?? (why.Text.Split(' ', 2)[0] is [.. var name, ':'] ? name : ""), $"{why.Code}", why.Text);
}
