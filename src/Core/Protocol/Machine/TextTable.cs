namespace Ccr.Protocol.Machine;

/// <summary>
/// A table of decisions, read from a text that looks like one: a row is an event, a column a state, and the last column
/// names the rule that the row follows. A line that begins as the first one does starts the next columns. A missing or
/// misspelt cell fails when the type is first used, and so in the first test.
/// </summary>
internal sealed class TextTable<TColumn, TRow, TCell>
    where TColumn : struct, Enum
    where TRow : struct, Enum
{
    private readonly TCell[] _cells;
    private readonly int _columns = Enum.GetValues<TColumn>().Length;
    private readonly bool[]? _taken;

    /// <param name="text">The table.</param>
    /// <param name="read">Makes a cell of its text, its column and its rule.</param>
    internal TextTable(string text, Func<string, TColumn, string, TCell> read)
    {
        _cells = new TCell[_columns * Enum.GetValues<TRow>().Length];
        _taken = AppContext.TryGetSwitch("Ccr.NoteCells", out bool isOn) && isOn ? new bool[_cells.Length] : null;
        bool[] filled = new bool[_cells.Length];
        string[] lines = text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        string corner = Parts(lines[0])[0];
        TColumn[] columns = [];
        foreach (string line in lines)
        {
            string[] parts = Parts(line);
            if (parts[0] == corner)
            {
                columns = [.. parts[1..^1].Select(TextTable.Named<TColumn>)];
                continue;
            }

            if (parts.Length != columns.Length + 2)
            {
                throw new InvalidOperationException(
                    $"This row has {parts.Length - 2} cells, not {columns.Length}: {line}");
            }

            for (int i = 0; i < columns.Length; i++)
            {
                int index = IndexOf(columns[i], TextTable.Named<TRow>(parts[0]));
                _cells[index] = read(parts[i + 1], columns[i], parts[^1]);
                filled[index] = true;
            }
        }

        if (Array.IndexOf(filled, false) is int missing and >= 0)
        {
            string where = $"{(TRow)(object)(missing / _columns)} in {(TColumn)(object)(missing % _columns)}";
            throw new InvalidOperationException($"The table has no cell for {where}.");
        }
    }

    internal TCell this[TColumn column, TRow row] => _cells[IndexOf(column, row)];

    /// <summary>The cell for something that happens now.</summary>
    internal TCell Take(TColumn column, TRow row)
    {
        if (_taken is { } taken)
        {
            taken[IndexOf(column, row)] = true;
        }

        return this[column, row];
    }

    /// <summary>
    /// Cells of a kind that were never taken, as "ROW in COLUMN"; known only where the switch "Ccr.NoteCells" is on: in
    /// tests.
    /// </summary>
    internal IEnumerable<string> NeverTaken(Func<TCell, bool> kind) =>
        from row in Enum.GetValues<TRow>()
        from column in Enum.GetValues<TColumn>()
        where _taken is { } taken && !taken[IndexOf(column, row)] && kind(this[column, row])
        select $"{row} in {column}";

    private static string[] Parts(string line) => line.Split('|', StringSplitOptions.TrimEntries);

    private int IndexOf(TColumn column, TRow row) =>
        (System.Runtime.CompilerServices.Unsafe.BitCast<TRow, int>(row) * _columns)
        + System.Runtime.CompilerServices.Unsafe.BitCast<TColumn, int>(column);
}

/// <summary>How a table's text names things.</summary>
internal static class TextTable
{
    /// <summary>"RECOVER-RI(ready)" is <c>RecoverRiReady</c>: letters and digits alone count.</summary>
    internal static T Named<T>(string label)
        where T : struct, Enum
    {
        string letters = string.Concat(label.Where(char.IsLetterOrDigit));
        return Enum.TryParse(letters, ignoreCase: true, out T value) && Enum.IsDefined(value)
            ? value
            : throw new InvalidOperationException($"'{label}' names no {typeof(T).Name}.");
    }
}
