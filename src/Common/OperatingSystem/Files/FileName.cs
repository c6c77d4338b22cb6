using System.Buffers;

namespace Ccr.Os;

/// <summary>Which names a file may have, and which of them are the same one.</summary>
internal static class FileName
{
    private static readonly SearchValues<char> Refused = SearchValues.Create("<>:\"/\\|?*");
    private static readonly string[] Devices = ["CON", "PRN", "AUX", "NUL", "CONIN$", "CONOUT$"];

    /// <summary>Names that differ only in capitals are one file on Windows, and two on Linux.</summary>
    internal static StringComparer Comparer { get; } =
        Platform.IsWindows ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;

    /// <summary>Why the system would not make a file of that name, or make another one; null: it would.</summary>
    internal static string? Objection(string name) => Platform.IsWindows ? ObjectionOnWindows(name) : null;

    /// <summary>The rules of Windows, which the calls that Ccr makes do not apply by themselves.</summary>
    internal static string? ObjectionOnWindows(string name)
    {
        if (name.AsSpan().IndexOfAny(Refused) is var at and >= 0)
        {
            return $"Windows allows no '{name[at]}' in a name";
        }

        if (name.EndsWith('.') || name.EndsWith(' '))
        {
            return "on Windows a name does not end with a dot or a space";
        }

        if (name.Split('.') is ([_] or [_, { Length: <= 3 }]) and [{ Length: <= 8 } first, ..]
            && first.Split('~') is [_, .., { Length: > 0 } number] && number.All(char.IsAsciiDigit))
        {
            return "on Windows it may be the short name of another file";
        }

        string stem = name.Split('.')[0].TrimEnd().ToUpperInvariant();
        bool isPort = stem.Length == 4 && "0123456789\u00b9\u00b2\u00b3".Contains(stem[3], StringComparison.Ordinal)
            && (stem.StartsWith("COM", StringComparison.Ordinal) || stem.StartsWith("LPT", StringComparison.Ordinal));
        return isPort || Devices.Contains(stem) ? $"'{stem}' is a device of Windows" : null;
    }
}
