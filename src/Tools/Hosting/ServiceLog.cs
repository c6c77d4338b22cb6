using Microsoft.Extensions.Logging;

namespace Ccr.Services.Hosting;

/// <summary>What a service says to people beside what it hosts.</summary>
internal static partial class ServiceLog
{
    /// <summary>A setting is ignored, or is not read as it was typed.</summary>
    /// <remarks>Run the service with <c>--check-config</c>.</remarks>
    [LoggerMessage(900, LogLevel.Warning, "{Sentence}")]
    public static partial void SettingIgnored(ILogger logger, string sentence);

    /// <summary>A Windows service has ended with this error.</summary>
    /// <remarks>Correct it, and start the service.</remarks>
    [LoggerMessage(901, LogLevel.Error, "{Sentence}")]
    public static partial void ServiceFailed(ILogger logger, string sentence);
}
