using Ccr.Protocol.Messages;

namespace Ccr.CcrManager;

/// <summary>A further table of the console. Register it in the host's container.</summary>
internal interface IConsoleSection
{
    string Title { get; }

    /// <summary>Called only while the console is open. An exception's message is shown instead of the table.</summary>
    Task<ConsoleTable> ReadAsync(CancellationToken cancellation);
}

/// <summary>A table of plain text.</summary>
internal sealed record ConsoleTable(IReadOnlyList<string> Columns, IReadOnlyList<ConsoleRow> Rows);

/// <summary>One row. Its last cell is shown in the color of the level.</summary>
internal sealed record ConsoleRow(HealthLevel Level, params IReadOnlyList<string> Cells);
