using System.Text;

namespace Ccr.Scenarios;

/// <summary>
/// A scenario as a file: lines that say what it shows, each behind "# "; the script, a sentence a line; and, indented,
/// the chart.
/// </summary>
internal sealed class ScenarioFile
{
    private const string Indent = "    ";
    private readonly List<string> _about = [];
    private readonly List<string> _script = [];

    internal static ScenarioFile Parse(string text)
    {
        ScenarioFile file = new();
        foreach (string line in text.Split('\n').Where(line => line.Length > 0))
        {
            if (line.StartsWith('#'))
            {
                file._about.Add(line);
            }
            else if (!line.StartsWith(Indent, StringComparison.Ordinal))
            {
                file._script.Add(line);
            }
        }

        return file;
    }

    /// <summary>Plays the script; gives the whole file with the chart of what happened.</summary>
    internal string Play()
    {
        Stage stage = new();
        foreach (string line in _script)
        {
            stage.Play(line);
        }

        StringBuilder text = new();
        text.AppendJoin('\n', _about).Append("\n\n").AppendJoin('\n', _script).Append("\n\n");
        foreach (string line in stage.Chart().TrimEnd('\n').Split('\n'))
        {
            text.Append((Indent + line).TrimEnd()).Append('\n');
        }

        return text.ToString();
    }
}
