using System.Text;
using Ccr.Protocol;

namespace Ccr.Ccrctl;

/// <summary>
/// The way to a terminal for text that others may have written: what would steer the terminal is shown instead. Tabs
/// pass. Line breaks pass in Write; WriteLine prints one line, so that no name can begin another.
/// </summary>
internal sealed class PrintableWriter(TextWriter terminal) : TextWriter(terminal.FormatProvider)
{
    /// <summary>True lets line breaks pass in WriteLine, too.</summary>
    public bool KeepsLineBreaks { get; set; }

    /// <summary>The width at which WriteLine breaks a sentence, or 0.</summary>
    public Func<int> Columns { get; set; } = static () => 0;

    /// <summary>The writer behind this one, for bytes that must arrive as they are.</summary>
    public TextWriter Raw => terminal;

    /// <inheritdoc/>
    public override Encoding Encoding => terminal.Encoding;

    /// <inheritdoc/>
    public override void Write(char value) => Write(value.ToString());

    /// <inheritdoc/>
    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    /// <inheritdoc/>
    public override void Write(string? value) => terminal.Write(Printable.Lines(value ?? ""));

    /// <inheritdoc/>
    public override void WriteLine() => terminal.WriteLine();

    /// <inheritdoc/>
    public override void WriteLine(string? value) => terminal.WriteLine(KeepsLineBreaks
        ? Printable.Lines(value ?? "")
        : WordWrap.Of(string.Join('\t', (value ?? "").Split('\t').Select(Printable.Of)), Columns()));

    /// <summary>Keeps the line breaks of the text, and breaks its long sentences.</summary>
    public void WriteLines(string text) => terminal.WriteLine(
        string.Join('\n', Printable.Lines(text).Split('\n').Select(line => WordWrap.Of(line, Columns()))));

    /// <inheritdoc/>
    public override void Flush() => terminal.Flush();
}
