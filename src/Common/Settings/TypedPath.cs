using System.Text.RegularExpressions;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.Client.Settings;

/// <summary>Paths with "~" or a variable that no shell has expanded: in a file, in quotes, or behind "=".</summary>
internal static partial class TypedPath
{
    /// <summary>The path as <see cref="NodeFiles.WholePath"/> expands it; a plain one stays as it was typed.</summary>
    public static string Expand(string typed) => Placeholder().IsMatch(typed) ? NodeFiles.WholePath(typed) : typed;

    /// <summary>Expands the path, and warns if "~" or a variable remains as a literal directory name.</summary>
    public static string Expand(string typed, string setting, ILogger logger)
    {
        string path = Expand(typed);
        if (Placeholder().IsMatch(typed) && path == Path.TrimEndingDirectorySeparator(Path.GetFullPath(typed)))
        {
            SettingsReader.SettingDoubtful(
                logger,
                $"{setting} is '{typed}', which is taken literally, as '{path}': write the full path. Only a "
                + "leading ~/ or $NAME is expanded, if the variable is set and the literal path does not exist.");
        }

        return path;
    }

    [GeneratedRegex(@"^~|(^|[/\\])(\$\{?[A-Za-z_]|%[A-Za-z_]\w*%)")]
    private static partial Regex Placeholder();
}
