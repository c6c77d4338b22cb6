using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ccr.Protocol;
using Spectre.Console;

namespace Ccr.Ccrctl;

/// <summary>
/// Where a command prints, and where it asks. Data go to the output, everything else to the error stream.
/// </summary>
internal sealed class Terminal
{
    private const string Empty = "-"; // so that a program that parts a line at spaces counts the same fields everywhere

    private static readonly JsonSerializerOptions JsonOptions = new()
    {
        WriteIndented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>A terminal over these streams.</summary>
    /// <param name="output">For data.</param>
    /// <param name="error">For everything else.</param>
    /// <param name="input">For answers.</param>
    /// <param name="interactive">True when a person sits there who can be asked.</param>
    public Terminal(TextWriter output, TextWriter error, TextReader input, bool interactive)
        : this(output, error, new UserInput(input, null), interactive, interactive)
    {
    }

    private Terminal(TextWriter output, TextWriter error, UserInput input, bool interactive, bool drawsTables)
    {
        PrintableOutput = new PrintableWriter(output);
        PrintableError = new PrintableWriter(error);
        UserInput = input;
        IsInteractive = interactive;
        DrawsTables = drawsTables;
        Console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = drawsTables && !IsColourless ? AnsiSupport.Detect : AnsiSupport.No,
            Out = new AnsiConsoleOutput(output),
        });
    }

    /// <summary>The terminal of this process.</summary>
    public static Terminal OfProcess => field ??= new(
        System.Console.Out,
        System.Console.Error,
        new UserInput(System.Console.In, System.Console.OpenStandardInput),
        !System.Console.IsInputRedirected && !System.Console.IsOutputRedirected,
        !System.Console.IsOutputRedirected)
    {
        IsOfProcess = true,
        Wraps = (!System.Console.IsOutputRedirected, !System.Console.IsErrorRedirected),
    };

    /// <summary>For data.</summary>
    public TextWriter Output => PrintableOutput;

    /// <summary>For everything else.</summary>
    public TextWriter Error => PrintableError;

    /// <summary>For answers.</summary>
    public TextReader Input => UserInput;

    /// <summary>True when a person sits there who can be asked.</summary>
    public bool IsInteractive { get; }

    /// <summary>True where the output is a terminal; a pipe or a file gets plain lines.</summary>
    public bool DrawsTables { get; }

    /// <summary>For tables and colours.</summary>
    public IAnsiConsole Console { get; }

    internal UserInput UserInput { get; }

    /// <summary>Reads the environment variables that hold connection strings.</summary>
    internal Func<string, string?> Variable { get; init; } = Environment.GetEnvironmentVariable;

    /// <summary>False inside another program. Commands then never search for the user's applications.</summary>
    internal bool IsOfProcess { get; private init; }

    /// <summary>Which streams break long sentences between words.</summary>
    internal (bool Output, bool Error) Wraps
    {
        init
        {
            PrintableOutput.Columns = () => value.Output ? Console.Profile.Width : 0;
            PrintableError.Columns = () => value is (true, true) ? Console.Profile.Width : 0;
        }
    }

    /// <summary>The error stream for what controls the terminal on purpose: a progress bar.</summary>
    internal TextWriter RawError => PrintableError.Raw;

    private PrintableWriter PrintableOutput { get; }

    private PrintableWriter PrintableError { get; }

    /// <summary>NO_COLOR (no-color.org): set, and not empty.</summary>
    private static bool IsColourless => Environment.GetEnvironmentVariable("NO_COLOR") is { Length: > 0 };

    /// <summary>Prints one JSON value.</summary>
    public void Json(JsonNode value) => Data(value.ToJsonString(JsonOptions));

    /// <summary>Prints sentences on several lines.</summary>
    internal void Sentences(string text) => PrintableOutput.WriteLines(text);

    /// <summary>Prints an error of several lines.</summary>
    internal void ErrorSentences(string text) => PrintableError.WriteLines(text);

    /// <summary>Prints preformatted lines, and never wraps them.</summary>
    internal void Lines(string text) => PrintableOutput.Raw.WriteLine(Printable.Lines(text));

    /// <summary>Prints a file's content or JSON: a pipe gets it unchanged.</summary>
    internal void Data(string text) => PrintableOutput.Raw.WriteLine(DrawsTables ? Printable.Lines(text) : text);

    /// <summary>For a command that passes on several lines of another program as one text.</summary>
    internal void KeepLineBreaks(bool keeps) =>
        PrintableOutput.KeepsLineBreaks = PrintableError.KeepsLineBreaks = keeps;

    /// <summary>Prints one line that others may have had a say in.</summary>
    public void Line(string text) => Output.WriteLine(Printable.Of(text));

    /// <summary>Prints a remark about the data: beside them on a terminal, out of their way in a pipe.</summary>
    public void Remark(string text) => (DrawsTables ? Output : Error).WriteLine(Printable.Of(text));

    /// <summary>Prints a table; says <paramref name="whenEmpty"/> instead of an empty one.</summary>
    public void Table(string[] columns, IEnumerable<string[]> rows, string whenEmpty) =>
        Table(columns, rows, whenEmpty, details: []);

    /// <summary>The same. A terminal that is too narrow leaves out the columns that are details.</summary>
    internal void Table(string[] columns, IEnumerable<string[]> rows, string whenEmpty, string[] details)
    {
        using IEnumerator<string[]> row = rows.GetEnumerator();
        if (!row.MoveNext())
        {
            Output.WriteLine(whenEmpty);
        }
        else if (DrawsTables)
        {
            List<string[]> all = [];
            do
            {
                all.Add(Array.ConvertAll(row.Current, Printable.Of));
            }
            while (row.MoveNext());
            Console.Write(FittedTable.Of(columns, all, details, Console.Profile.Width));
        }
        else
        {
            Line(columns, Output);
            do
            {
                Line(row.Current, Output);
            }
            while (row.MoveNext());
        }
    }

    /// <summary>The fields of one entry, parted by tabs, which no field has.</summary>
    private static void Line(string[] fields, TextWriter output) =>
        output.WriteLine(string.Join('\t', fields.Select(field => field.Length == 0 ? Empty : Printable.Of(field))));
}
