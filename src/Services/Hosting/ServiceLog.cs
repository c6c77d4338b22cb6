using Microsoft.Extensions.Logging;

namespace Ccr.Services.Hosting;

/// <summary>What a service says to people beside what it hosts.</summary>
internal static partial class ServiceLog
{
    [LoggerMessage(900, LogLevel.Warning, "{Sentence}")]
    public static partial void SettingIgnored(ILogger logger, string sentence);

    [LoggerMessage(901, LogLevel.Error, "{Sentence}")]
    public static partial void ServiceFailed(ILogger logger, string sentence);
}
