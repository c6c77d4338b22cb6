namespace Ccr.Protocol;

/// <summary>Finds what somebody meant by a word that there is not.</summary>
internal static class NearestWord
{
    /// <summary>"'Knid' is no setting: did you mean Kind? There are ...": the guess only where it is near.</summary>
    /// <param name="wrong">What is wrong, without a full stop.</param>
    /// <param name="word">The word.</param>
    /// <param name="words">Those that there are.</param>
    /// <param name="others">What is said in any case.</param>
    public static string Sentence(string wrong, string word, IReadOnlyCollection<string> words, string others) =>
        Of(word, words) is { } meant
            ? $"{wrong}: did you mean {meant}? {char.ToUpperInvariant(others[0])}{others[1..]}"
            : $"{wrong}: {others}";

    /// <summary>The nearest one; null where none is near.</summary>
    public static string? Of(string word, IReadOnlyCollection<string> words)
    {
        const int LongestWord = 64;
        string? nearest = word.Length > LongestWord ? null : words.MinBy(one => Distance(word, one));
        return nearest is not null && Distance(word, nearest) <= Math.Max(1, nearest.Length / 3) ? nearest : null;
    }

    /// <summary>Letters to change, to add, to leave out, or to swap with the next, in capitals or not.</summary>
    private static int Distance(string from, string to)
    {
        int[,] steps = new int[from.Length + 1, to.Length + 1];
        for (int i = 0; i <= from.Length; i++)
        {
            for (int j = 0; j <= to.Length; j++)
            {
                steps[i, j] = i == 0 || j == 0 ? i + j : Math.Min(
                    Math.Min(steps[i - 1, j], steps[i, j - 1]) + 1,
                    steps[i - 1, j - 1] + (Same(from[i - 1], to[j - 1]) ? 0 : 1));
                if (i > 1 && j > 1 && Same(from[i - 1], to[j - 2]) && Same(from[i - 2], to[j - 1]))
                {
                    steps[i, j] = Math.Min(steps[i, j], steps[i - 2, j - 2] + 1);
                }
            }
        }

        return steps[from.Length, to.Length];
    }

    private static bool Same(char one, char other) => char.ToUpperInvariant(one) == char.ToUpperInvariant(other);
}
