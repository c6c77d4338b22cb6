using Ccr.Protocol.Messages;

namespace Ccr.Client.Watching;

/// <summary>Why a transaction failed.</summary>
/// <param name="Subject">The database or service, or empty.</param>
/// <param name="Code">Identifies the kind of failure. Failures with the same code may have different texts.</param>
/// <param name="Text">The message.</param>
internal sealed record FailureReason(string Subject, string Code, string Text)
{
    private const int TextMax = 400;

    public string Text { get; } = Text.Length <= TextMax ? Text : string.Concat(Text.AsSpan(0, TextMax), "...");

    /// <summary>
    /// True for a service's error response, or for a request that a rollback has ended. The manager has the cause.
    /// </summary>
    public bool LacksCause { get; init; }

    /// <summary>
    /// True for a violated constraint. Programs cause these on purpose, for example to skip a duplicate message.
    /// </summary>
    public bool IsConstraintViolation => Code is ['2', '3', _, _, _];

    /// <summary>The message without its subject prefix, for a text that has already named the subject.</summary>
    public string Detail => WirePhrases.About(Subject) is var prefix
        && Text.StartsWith(prefix, StringComparison.Ordinal) ? Text[prefix.Length..] : Text;

    /// <summary>
    /// Converts a refusal. On the wire, only the text of a database's refusal names the subject: see WirePhrases.About.
    /// </summary>
    public static FailureReason Of(Refusal why, string? subject = null) => new(
        subject ?? (why.Text.Split(' ', 2)[0] is [.. var name, ':'] ? name : ""), $"{why.Code}", why.Text);
}
