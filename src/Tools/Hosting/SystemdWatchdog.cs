using System.Globalization;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;

namespace Ccr.Services.Hosting;

/// <summary>Completes with true if a service still does its work. Another node's trouble must not fail it.</summary>
internal delegate Task<bool> LivenessCheck(CancellationToken cancellation);

/// <summary>Pings systemd's watchdog while the thread pool runs and every check passes (sd_notify(3)).</summary>
internal sealed class SystemdWatchdog(IEnumerable<LivenessCheck> checks, IHostApplicationLifetime lifetime)
    : BackgroundService
{
    private const int PingsPerTimeout = 4;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (SystemdNotifier.SocketPath is not { } path || Number("WATCHDOG_USEC") is not (> 0 and long timeoutUs)
            || (Number("WATCHDOG_PID") ?? Environment.ProcessId) != Environment.ProcessId)
        {
            return;
        }

        using PeriodicTimer timer = new(
            TimeSpan.FromMilliseconds(Math.Clamp(timeoutUs / 1000 / PingsPerTimeout, 1, int.MaxValue)));
        while (await timer.WaitForNextTickAsync(stoppingToken).ConfigureAwait(false))
        {
            bool[] passed = await Task.WhenAll(checks.Select(check => check(stoppingToken))).ConfigureAwait(false);
            try
            {
                if (lifetime.ApplicationStarted.IsCancellationRequested && !passed.Contains(false))
                {
                    SystemdNotifier.Tell(path, "WATCHDOG=1");
                }
            }
            catch (SocketException)
            {
                // The socket is gone for a moment while systemd re-executes itself.
            }
        }
    }

    private static long? Number(string variable) =>
        long.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out long value)
            ? value
            : null;
}
