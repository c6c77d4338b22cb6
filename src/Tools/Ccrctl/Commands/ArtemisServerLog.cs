using Ccr.Artemis;
using Microsoft.Extensions.Logging;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// The logger of run, restart and join. The terminal belongs to the program, so events go to the group's server.log.
/// Errors mean that the program is not protected: the first few are also printed, each one once, until the group
/// is protected again.
/// </summary>
internal sealed class ArtemisServerLog(GroupFolder folder, Terminal terminal) : ILogger
{
    private const int PrintedMax = 3;

    private readonly Lock _lock = new();
    private readonly HashSet<string> _printed = [];

    /// <summary>For 'up', whose output is a journal: each change of the status is printed too.</summary>
    public bool IsService { get; init; }

    public bool PrintsAll { get; init; }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    /// <summary>A part has no directory until its home has accepted it.</summary>
    public bool IsEnabled(LogLevel logLevel) => folder.Exists;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        string line = formatter(state, exception);
        lock (_lock)
        {
            Append(line);
            bool isRecovered = eventId.Id == StatusPublisher.ProtectedEvent && _printed.Count > 0;
            if (isRecovered)
            {
                _printed.Clear();
            }

            if (isRecovered || PrintsAll
                || (IsService && eventId.Id is StatusPublisher.ProtectedEvent or StatusPublisher.UnprotectedEvent)
                || (logLevel >= LogLevel.Error && _printed.Count < PrintedMax && _printed.Add(line)))
            {
                terminal.Error.WriteLine($"ccrctl: {line}");
            }
        }
    }

    private void Append(string line)
    {
        try
        {
            File.AppendAllText(
                Path.Combine(folder.Root, "server.log"), $"{DateTimeOffset.UtcNow:yyyy-MM-dd HH:mm:ss.fff} {line}\n");
        }
        catch (IOException)
        {
            // A full disk must not end the task that reports it.
        }
    }
}
