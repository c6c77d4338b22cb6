using Ccr.Os;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.Client;

/// <summary>Measures the free space below a directory every two seconds, and logs when it runs out.</summary>
internal sealed partial class DiskWatch : IDisposable
{
    private const int EveryMs = 2_000, StaleMs = 30_000, SameWarningMs = 300_000;

    private readonly string _directory, _node;
    private readonly Func<string, (long Free, long Total)> _measure;
    private readonly ILogger _logger;
    private readonly Timer _timer;
    private volatile Sample _last;
    private HealthLevel _logged;
    private long _warnedAtMs = -SameWarningMs;
    private int _isMeasuring;

    /// <param name="directory">Where something is written.</param>
    /// <param name="node">The data directory. Reports name it for all its subdirectories on the same disk.</param>
    /// <param name="measure">Returns the free and the total bytes.</param>
    /// <param name="logger">Gets each change.</param>
    public DiskWatch(string directory, string node, Func<string, (long Free, long Total)> measure, ILogger logger)
    {
        (_directory, _node, _measure, _logger) = (Path.GetFullPath(directory), node, measure, logger);
        _last = Measure();
        _timer = new Timer(_ => Tick(), null, EveryMs, EveryMs);
    }

    public bool IsFull => _last.Level == HealthLevel.Critical;

    /// <summary>Reports the last measurement. It does not wait.</summary>
    public void Check(HealthFindings findings)
    {
        Sample last = _last;
        if (last.Error is not null || (_isMeasuring != 0 && Environment.TickCount64 - last.AtMs > StaleMs))
        {
            findings.Failed(
                _directory, $"The free space of {_directory} is unknown. {last.Error ?? "The disk does not answer."}");
            return;
        }

        findings.Read(ReadingNames.DiskFreeBytes, last.Subject, last.Free);
        findings.Read(ReadingNames.DiskTotalBytes, last.Subject, last.Total);
        if (last.Level != HealthLevel.Ok)
        {
            bool isFull = last.Level == HealthLevel.Critical;
            findings.Add((isFull ? ProblemTable.DiskFull : ProblemTable.DiskSpace).Of(
                last.Subject,
                $"The disk of {last.Subject} is {(isFull ? "full" : "nearly full")}: {last.Space} are free.",
                $"{(Platform.IsWindows ? "dir" : "df -h")} {ShellWord.Quoted(last.Subject)}"));
        }
    }

    public void Dispose() => _timer.Dispose();

    private Sample Measure()
    {
        try
        {
            (long free, long total) = _measure(_directory);
            bool isWithNode = _directory.StartsWith(_node, StringComparison.Ordinal) && _measure(_node).Total == total;
            return new Sample(isWithNode ? _node : _directory, free, total, null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new Sample(_directory, 0, 0, e.Message);
        }
    }

    private void Tick()
    {
        if (Interlocked.Exchange(ref _isMeasuring, 1) != 0)
        {
            return;
        }

        try
        {
            Log(_last = Measure());
        }
        catch (AggregateException)
        {
            // A log file on the full disk cannot be written. That must not end the process.
        }
        finally
        {
            Volatile.Write(ref _isMeasuring, 0);
        }
    }

    private void Log(Sample now)
    {
        // Free space that hovers around the limit must not fill the log.
        if (now.Error is not null || now.Level == _logged
            || (now.Level == HealthLevel.Warning && now.AtMs - _warnedAtMs < SameWarningMs))
        {
            return;
        }

        switch (_logged = now.Level)
        {
            case HealthLevel.Critical:
                DiskFull(_logger, _directory, now.Space);
                break;
            case HealthLevel.Warning:
                _warnedAtMs = now.AtMs;
                DiskSpaceLow(_logger, _directory, now.Space);
                break;
            default:
                DiskHasSpace(_logger, _directory, now.Space);
                break;
        }
    }

    /// <summary>A disk is nearly full.</summary>
    /// <remarks>Run <c>df -h</c>. Do not delete anything in <c>log</c> or <c>files-state</c>.</remarks>
    [LoggerMessage(1000, LogLevel.Warning, "The disk of {Directory} is nearly full: {Space} are free.")]
    private static partial void DiskSpaceLow(ILogger logger, string directory, string space);

    /// <summary>A disk is full.</summary>
    /// <remarks>Run <c>df -h</c>. Do not delete anything in <c>log</c> or <c>files-state</c>.</remarks>
    [LoggerMessage(1001, LogLevel.Error, "The disk of {Directory} is full, so writes will fail: {Space} are free.")]
    private static partial void DiskFull(ILogger logger, string directory, string space);

    /// <summary>A disk has space again.</summary>
    [LoggerMessage(1002, LogLevel.Information, "The disk of {Directory} has space again: {Space} are free.")]
    private static partial void DiskHasSpace(ILogger logger, string directory, string space);

    private sealed record Sample(string Subject, long Free, long Total, string? Error)
    {
        public long AtMs { get; } = Environment.TickCount64;

        public string Space => $"{HealthLimits.Size(Free)} of {HealthLimits.Size(Total)}";

        /// <summary>A file system without a limit reports the size 0.</summary>
        public HealthLevel Level =>
            Free >= Math.Min(HealthLimits.DiskLowBytes, Total / 100 * HealthLimits.DiskLowPercent) ? HealthLevel.Ok
            : Free < HealthLimits.DiskFullBytes ? HealthLevel.Critical
            : HealthLevel.Warning;
    }
}
