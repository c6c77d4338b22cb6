using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActions;

/// <summary>
/// How much damage of one action is kept in words: each of its branches can bring a text, and one record of the log and
/// one frame have to take them all.
/// </summary>
internal static class DamageBounds
{
    private const int WholeTextsMax = 64;
    private const int ShortTextChars = 64;

    /// <summary>The damage as it is kept beside those that are known; null when there are too many to name.</summary>
    internal static Damage? Fitting(int known, Damage damage) =>
        known >= Limits.BranchesPerActionMax ? null
        : known < WholeTextsMax || damage.Text.Length <= ShortTextChars ? damage
        : damage with { Text = Short(damage.Text) };

    private static string Short(string text)
    {
        int end = char.IsHighSurrogate(text[ShortTextChars - 1]) ? ShortTextChars - 1 : ShortTextChars;
        return text[..end] + " ...";
    }
}
