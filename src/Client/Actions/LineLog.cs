using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Ccr.Client;

/// <summary>Gives lines for the operator to the program's delegate and to its logger, whichever it has.</summary>
internal sealed partial class LineLog(Action<string>? log, ILoggerFactory? loggers, string category)
{
    private const int SaidMax = 1_000;

    private readonly ILogger? _logger = loggers?.CreateLogger(category);
    private readonly ConcurrentDictionary<string, bool> _said = new(StringComparer.Ordinal);

    public void Warn(string line) => Write(LogLevel.Warning, line);

    /// <summary>Says a line the first time only: it describes how things are, and nothing has failed.</summary>
    public void InformOnce(string line)
    {
        if (!_said.ContainsKey(line) && _said.Count < SaidMax && _said.TryAdd(line, true))
        {
            Write(LogLevel.Information, line);
        }
    }

    /// <summary>Foreign code: what it throws decides about no action.</summary>
    public void Write(LogLevel level, string line)
    {
        try
        {
            if (_logger is not null)
            {
                ClientNotice(_logger, level, line);
            }

            log?.Invoke(line);
        }
        catch (Exception)
        {
            // There is nobody else to tell.
        }
    }

    [LoggerMessage(EventId = 1010, Message = "{Line}")]
    private static partial void ClientNotice(ILogger logger, LogLevel level, string line);
}
