using System.Text.Json;

namespace Ccr.Databases.Tests.Scanning;

/// <summary>
/// Generates SQL from forms, in which § stands for a literal, ¤ for a quoted name, ~ for white space or a comment, and
/// ° for noise. The noise has quotes, comment marks and whole statements, so it can break out of its place.
/// </summary>
internal sealed class SqlGenerator(Random random)
{
    public required string[] Literals { get; init; }

    public required string[] Names { get; init; }

    public required string[] Spaces { get; init; }

    public required string[] Noise { get; init; }

    public static string Shown(string sql) => JsonSerializer.Serialize(sql);

    /// <summary>One to three statements. Each fifth is one of the rare forms.</summary>
    public string Script(string[] usual, string[] rare) => string.Join(';', Enumerable.Range(0, random.Next(1, 4))
        .Select(_ => Expand($"~{One(random.Next(5) == 0 ? rare : usual)}~")));

    public string Expand(string form) => string.Concat(form.Select(letter => letter switch
    {
        '§' => Expand(One(Literals)),
        '¤' => Expand(One(Names)),
        '~' => Expand(One(Spaces)),
        '°' => string.Concat(Enumerable.Range(0, random.Next(3)).Select(_ => One(Noise))),
        _ => $"{letter}",
    }));

    private string One(string[] choices) => choices[random.Next(choices.Length)];
}
