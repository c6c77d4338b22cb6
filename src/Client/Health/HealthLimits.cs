using System.Globalization;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>The thresholds of problems (docs/TROUBLESHOOTING.md), and the formats of their quantities.</summary>
internal static class HealthLimits
{
    /// <summary>
    /// A transaction that waits this long is a problem. A commit or the restart of a node takes less.
    /// </summary>
    public const int WaitingMs = 10_000;

    /// <summary>A branch that is prepared this long is a problem. An ordinary commit or takeover takes less.</summary>
    public const int PreparedMs = 20_000;

    public const int LogWarningPercent = 80, CertificateCriticalDays = 7;

    /// <summary>A disk is low when it is below both limits.</summary>
    public const long DiskLowPercent = 10, DiskLowBytes = 1L << 30;

    public const long DiskFullBytes = 1L << 20;

    private const int LocksCriticalMs = 60_000;

    /// <summary>The severity of a transaction or a branch that has held locks for this long.</summary>
    public static HealthLevel LevelOf(long ageMs) =>
        ageMs >= LocksCriticalMs ? HealthLevel.Critical : HealthLevel.Warning;

    public static string Age(long ms) => ms switch
    {
        < 120_000 => $"{ms / 1000} s",
        < 7_200_000 => $"{ms / 60_000} min",
        _ => $"{ms / 3_600_000} h",
    };

    public static string Size(long bytes) => bytes < 1L << 30
        ? string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):0.0} MiB")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 30):0.0} GiB");
}
