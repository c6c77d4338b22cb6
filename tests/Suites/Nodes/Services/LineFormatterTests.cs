using Ccr.Services.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Ccr.Services.Tests;

/// <summary>What the services' log looks like in a terminal and in the journal.</summary>
public sealed class LineFormatterTests
{
    private static readonly FakeTimeProvider Time = new(new DateTimeOffset(2026, 1, 31, 12, 30, 0, TimeSpan.Zero));

    [Theory]
    [InlineData(false, "12:30:00.000 warn: Ccr[7] node \\u001B[2J it failed System.IO.IOException: no disk\n")]
    [InlineData(true, "<4>Ccr[7] node \\u001B[2J it failed System.IO.IOException: no disk\n")]
    public void A_message_is_one_line_and_commands_no_terminal(bool forJournal, string line)
    {
        using StringWriter log = new();
        const string message = "node \u001B[2J\nit failed";
        LogEntry<string> entry = new(
            LogLevel.Warning, "Ccr", new EventId(7), message, new IOException("no disk"), (s, _) => s);

        new LineFormatter(Time, forJournal).Write(entry, null, log);

        Assert.Equal(line, log.ToString());
    }
}
