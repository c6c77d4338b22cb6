using System.Collections.Concurrent;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.Client;

/// <summary>Logs the library's events. Advice is logged once, and a logger's exception is ignored.</summary>
internal sealed partial class LineLog(ILogger logger)
{
    private const int SaidMax = 1_000;

    private readonly ConcurrentDictionary<string, bool> _said = new(StringComparer.Ordinal);

    public void Warn(string line) => Write(LogLevel.Warning, line);

    /// <summary>Says a line the first time only: it describes how things are, and nothing has failed.</summary>
    public void InformOnce(string line) => WriteOnce(LogLevel.Information, line);

    /// <inheritdoc cref="InformOnce"/>
    public void WarnOnce(string line) => WriteOnce(LogLevel.Warning, line);

    /// <summary>Warns once, with a kind of <see cref="OutsideWarning"/>.</summary>
    public void WarnOutside(string kind, string line) => WriteOnce(LogLevel.Warning, line, kind);

    public void Write(LogLevel level, string line, string? outside = null) =>
        Guarded(() => ClientNotice(logger, level, line, outside));

    public void CallbackFailed(AtomicActionId action, Exception error) =>
        Guarded(() => AfterCommitFailed(logger, error, action));

    public void CallbacksSkipped(AtomicActionId action, string why) =>
        Guarded(() => AfterCommitSkipped(logger, action, why));

    public void WriteOnce(LogLevel level, string line, string? outside = null)
    {
        if (!_said.ContainsKey(line) && _said.Count < SaidMax && _said.TryAdd(line, true))
        {
            Write(level, line, outside);
        }
    }

    /// <summary>A logger is foreign code: what it throws decides about no transaction.</summary>
    private static void Guarded(Action write)
    {
        try
        {
            write();
        }
        catch (Exception)
        {
            // There is nobody else to tell.
        }
    }

    /// <summary>The library has lost its manager, left work to recovery, or has advice.</summary>
    /// <remarks>Follow its advice, or run <c>ccrctl check</c>. Do not repeat work whose outcome is unknown.</remarks>
    [LoggerMessage(EventId = 1010, Message = "{Line}")]
    private static partial void ClientNotice(ILogger logger, LogLevel level, string line, string? OutsideTransaction);

    /// <summary>A callback of <c>AfterCommit</c> has thrown.</summary>
    /// <remarks>Read its exception. Do not repeat the transaction: it has committed.</remarks>
    [LoggerMessage(1630, LogLevel.Error, "{Action} has committed, but a callback of AfterCommit failed.")]
    private static partial void AfterCommitFailed(ILogger logger, Exception error, AtomicActionId action);

    /// <summary>Callbacks of <c>AfterCommit</c> do not run, although the transaction may have committed.</summary>
    /// <remarks>Make up for their effect if the data is there.</remarks>
    [LoggerMessage(1631, LogLevel.Warning, "The callbacks of AfterCommit in {Action} do not run. {Why}")]
    private static partial void AfterCommitSkipped(ILogger logger, AtomicActionId action, string why);
}
