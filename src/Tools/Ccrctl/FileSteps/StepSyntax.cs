using System.Text;
using Ccr.Os;

namespace Ccr.Ccrctl.FileSteps;

/// <summary>A step of "run" taken apart: the file, the verb, and the rest as it was typed.</summary>
/// <param name="Name">SERVER:PATH, its quotes taken off.</param>
/// <param name="Verb">The verb; empty where there is none.</param>
/// <param name="Rest">What stands behind it; null: nothing.</param>
internal sealed record StepSyntax(string Name, string Verb, string? Rest)
{
    /// <summary>
    /// A name with spaces stands in quotes, as in a shell: single ones take everything as it is, between double ones
    /// and outside a backslash does so for the next character. A quote within a word is a part of it, as in o'brien.
    /// On Windows a backslash stands between folders.
    /// </summary>
    /// <param name="text">The step.</param>
    /// <param name="isVerb">Knows the verbs.</param>
    /// <param name="error">What is wrong, or null.</param>
    public static StepSyntax? Split(string text, Func<string, bool> isVerb, out string? error)
    {
        error = null;
        string[] words = text.Split(' ', 3, StringSplitOptions.TrimEntries);
        if (words.Length > 1 && isVerb(words[1]) && !BeginsWithQuote(words[0]))
        {
            return new StepSyntax(words[0], words[1], words.Length > 2 ? words[2] : null);
        }

        StringBuilder name = new();
        int end = ReadName(text.TrimStart(), name, out char open);
        if (open != '\0')
        {
            error = $"In '{text}' a quote ({open}) is opened and not closed: close it after the name.";
            return null;
        }

        string[] behind = text.TrimStart()[end..].Trim().Split((char[]?)null, 2, StringSplitOptions.TrimEntries);
        return new StepSyntax(name.ToString(), behind[0], behind.Length > 1 ? behind[1] : null);
    }

    /// <summary>The whole, or a part behind a colon or a slash.</summary>
    private static bool BeginsWithQuote(string name) => Enumerable.Range(0, name.Length)
        .Any(i => name[i] is '"' or '\'' && (i == 0 || name[i - 1] is ':' or '/'));

    /// <summary>Reads up to the first blank that is in no quotes, and returns where it stands.</summary>
    private static int ReadName(string text, StringBuilder name, out char open)
    {
        open = '\0';
        int i = 0;
        for (; i < text.Length && (open != '\0' || !char.IsWhiteSpace(text[i])); i++)
        {
            char next = i + 1 < text.Length ? text[i + 1] : '\0';
            if (text[i] == open)
            {
                open = '\0';
            }
            else if (open == '\0' && text[i] is '"' or '\'')
            {
                open = text[i];
            }
            else
            {
                bool mayEscape = !Platform.IsWindows
                    && (open == '\0' ? next != '\0' : open == '"' && next is '"' or '\\');
                i += text[i] == '\\' && mayEscape ? 1 : 0;
                name.Append(text[i]);
            }
        }

        return i;
    }
}
