using Microsoft.Extensions.Logging;

namespace Ccr.Services.Hosting;

/// <summary>What a service says to people beside what it hosts.</summary>
internal static partial class ServiceLog
{
    [LoggerMessage(Level = LogLevel.Warning, Message = "{Sentence}")]
    public static partial void Doubtful(ILogger logger, string sentence);

    [LoggerMessage(Level = LogLevel.Error, Message = "{Sentence}")]
    public static partial void Ends(ILogger logger, string sentence);
}
