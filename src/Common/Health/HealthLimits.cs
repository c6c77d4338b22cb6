using System.Globalization;

namespace Ccr.Client;

/// <summary>
/// The thresholds of problems (docs/operations/troubleshooting.md), and the formats of their quantities.
/// </summary>
internal static class HealthLimits
{
    /// <summary>
    /// A transaction that waits this long is a problem. A commit or the restart of a node takes less.
    /// </summary>
    public const int WaitingMs = 10_000;

    /// <summary>A branch that is prepared this long is a problem. An ordinary commit or takeover takes less.</summary>
    public const int PreparedMs = 20_000;

    /// <summary>A closed port, a missing Server or a blocker is a problem after this time.</summary>
    public const int LastingMs = 20_000;

    public const int LogWarningPercent = 80, CertificateCriticalDays = 7;

    /// <summary>A disk is low when it is below both limits.</summary>
    public const long DiskLowPercent = 10, DiskLowBytes = 1L << 30;

    public const long DiskFullBytes = 1L << 20;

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
