using Ccr.Client.Settings;
using Ccr.Common.OperatingSystem;

namespace Ccr.Common.Settings;

/// <summary>
/// Replaces "@FILE" on a command line by the file's arguments. System.CommandLine's own reader would replace the
/// bytes that it cannot decode.
/// </summary>
/// <param name="split">Splits a line into arguments.</param>
internal sealed class ArgumentFile(Func<string, IEnumerable<string>> split)
{
    private const int BytesMax = 16 << 20;
    private const int DepthMax = 16;

    /// <summary>Empty lines, and lines that begin with "#", are skipped. A file may name other files.</summary>
    public bool TryRead(string path, out IReadOnlyList<string>? arguments, out string? error)
    {
        try
        {
            (arguments, error) = ([.. Read(path, 1)], null);
            return true;
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            (arguments, error) = (null, e.Message);
            return false;
        }
    }

    private IEnumerable<string> Read(string path, int depth)
    {
        if (depth > DepthMax)
        {
            throw new IOException($"'{path}' is nested in {DepthMax} files of arguments, which is the limit.");
        }

        byte[] bytes = LimitedInput.ReadFile(path, BytesMax)
            ?? throw new IOException(LimitedInput.TooLarge($"'{path}'", BytesMax));
        return StrictText.DecodeWithoutNul(bytes, $"'{path}'")
            .Split(['\r', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Where(line => line[0] != '#')
            .SelectMany(split)
            .SelectMany(word => word is ['@', _, ..] ? Read(word[1..], depth + 1) : [word]);
    }
}
