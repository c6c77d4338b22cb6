using System.Text.Json;
using System.Text.Json.Nodes;

namespace Ccr.Contract.Support;

/// <summary>
/// What the programs were seen to do, one fact to a line. A recorded line still holds if an observed line begins with
/// the same fields. So a new line passes, and so does a new column at the end. Every other difference fails.
/// </summary>
internal sealed class Observations
{
    private const string Separator = " | ";
    private readonly SortedSet<string> _lines = new(StringComparer.Ordinal);

    internal IEnumerable<string> Lines => _lines;

    internal void Add(params string[] fields) => _lines.Add(string.Join(Separator, fields));

    /// <summary>Adds the header of each table in the output of a pipe.</summary>
    /// <param name="subject">The command.</param>
    /// <param name="output">What it printed.</param>
    /// <param name="firstColumns">The first column of each table, if there are several tables.</param>
    internal void AddColumns(string subject, string output, params string[] firstColumns)
    {
        string[][] rows = [.. output.Split('\n').Select(line => line.Split('\t')).Where(row => row.Length > 1)];
        foreach (string[] header in rows.Where((row, index) => index == 0 || firstColumns.Contains(row[0])))
        {
            Add([subject, "columns", .. header]);
        }
    }

    /// <summary>Adds the path and the type of each field, in one JSON value or in several.</summary>
    internal void AddJson(string subject, string output)
    {
        Utf8JsonReader reader = new(
            System.Text.Encoding.UTF8.GetBytes(output), new JsonReaderOptions { AllowMultipleValues = true });
        while (reader.Read())
        {
            AddField(subject, "$", JsonNode.Parse(ref reader));
        }
    }

    /// <summary>The recorded lines that do not hold.</summary>
    internal string[] Missing(IEnumerable<string> recorded) =>
        [.. recorded.Where(line => !_lines.Contains(line) && !IsExtended(line))];

    /// <summary>Compares with a file of recorded/, and saves the observed lines for recording.</summary>
    internal void AssertContract(string file)
    {
        string observed = Path.Combine(AppContext.BaseDirectory, $"observed-{Environment.UserName}", file);
        Directory.CreateDirectory(Path.GetDirectoryName(observed)!);
        File.WriteAllLines(observed, _lines.Where(line => !IsExtended(line)));
        string[] recorded = File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "recorded", file));
        Assert.NotEmpty(recorded);
        string[] missing = Missing(recorded);
        Assert.True(missing.Length == 0, $"""
            Recorded behavior was removed, renamed or reordered. These lines of {file} no longer hold:
              {string.Join("\n  ", missing)}
            Restore it, or else give the change an upgrade step in CHANGELOG.md. A new column goes at the end.
            To record the change: cp {observed} tests/Suites/Compatibility/Contract/recorded/
            """);
    }

    private bool IsExtended(string line) =>
        _lines.Any(one => one.StartsWith(line + Separator, StringComparison.Ordinal));

    private void AddField(string subject, string path, JsonNode? value)
    {
        switch (value?.GetValueKind())
        {
            case null:
                Add(subject, path);
                break;
            case JsonValueKind.Object:
                Add(subject, path, "object");
                value.AsObject().ToList().ForEach(field => AddField(subject, $"{path}.{field.Key}", field.Value));
                break;
            case JsonValueKind.Array:
                Add(subject, path, "array");
                value.AsArray().ToList().ForEach(item => AddField(subject, path + "[]", item));
                break;
            case var kind:
                Add(subject, path, kind switch
                {
                    JsonValueKind.String => "string",
                    JsonValueKind.Number => "number",
                    _ => "boolean",
                });
                break;
        }
    }
}
