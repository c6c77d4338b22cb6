using Microsoft.Extensions.Logging;

namespace Ccr.Client.Settings;

/// <summary>The log event about an application's settings.</summary>
internal static partial class SettingsLog
{
    public static Action<string> To(ILogger? logger) =>
        logger is null ? static _ => { } : warning => SettingDoubtful(logger, warning);

    [LoggerMessage(1011, LogLevel.Warning, "{Warning}")]
    private static partial void SettingDoubtful(ILogger logger, string warning);
}
