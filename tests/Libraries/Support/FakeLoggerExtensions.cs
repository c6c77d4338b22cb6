using Microsoft.Extensions.Logging.Testing;

namespace Ccr.TestSupport;

/// <summary>Reads a <see cref="FakeLogger"/>, and waits for its records.</summary>
public static class FakeLoggerExtensions
{
    /// <summary>The records so far, as "LEVEL: MESSAGE EXCEPTION".</summary>
    public static string[] Lines(this FakeLogger log) =>
        [.. log.Collector.GetSnapshot().Select(one => $"{one.Level}: {one.Message} {one.Exception}".TrimEnd())];

    /// <summary>Waits for the event with this ID.</summary>
    public static Task WaitForAsync(this FakeLogger log, int id) => Until.TrueAsync(
        () => log.Collector.GetSnapshot().Any(one => one.Id.Id == id), $"event {id} is logged", 60_000);

    /// <summary>Waits for a line that contains the text. A timeout reports all lines.</summary>
    public static async Task<string> WaitForAsync(this FakeLogger log, string text, int seconds = 10)
    {
        string? Find() => Array.Find(log.Lines(), line => line.Contains(text, StringComparison.Ordinal));
        await Until.TrueAsync(
            () => Task.FromResult(Find() is not null),
            () => $"a line has '{text}':\n{string.Join('\n', log.Lines())}", TimeSpan.FromSeconds(seconds));
        return Find()!;
    }
}
