using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>The log events of the checkpoint server, 100 to 199. An id never changes its meaning.</summary>
internal static partial class CheckpointLog
{
    // CheckpointServer.IsUrgent recognizes errors by these prefixes, for callers that have only a Log delegate.
    internal const string NoCheckpoint = "No periodic checkpoint";

    /// <summary>No checkpoint can be taken.</summary>
    /// <remarks>
    /// Run <c>ccrctl artemis status</c>. Do not restart the program: it would go back to the last one.
    /// </remarks>
    [LoggerMessage(100, LogLevel.Error, NoCheckpoint + ": {Reason}")]
    internal static partial void CheckpointFailed(this ILogger logger, string reason);

    /// <summary>One checkpoint was skipped.</summary>
    [LoggerMessage(101, LogLevel.Information, "A periodic checkpoint was skipped: {Reason}")]
    internal static partial void CheckpointSkipped(this ILogger logger, string reason);

    /// <summary>A checkpoint is retried.</summary>
    [LoggerMessage(102, LogLevel.Debug, "Retrying the checkpoint: {Reason}")]
    internal static partial void RetryingCheckpoint(this ILogger logger, string reason);

    /// <summary>The next checkpoint copies all pages.</summary>
    /// <remarks>Run <c>ccrctl artemis status</c>, if it repeats.</remarks>
    [LoggerMessage(103, LogLevel.Warning, "The next checkpoint will be a full one: {Reason}")]
    internal static partial void NextCheckpointIsFull(this ILogger logger, string reason);

    /// <summary>Old checkpoints could not be merged.</summary>
    /// <remarks>Run <c>df -h</c>. Do not delete segments.</remarks>
    [LoggerMessage(104, LogLevel.Warning, "Compacting the checkpoints failed. No data was lost: {Reason}")]
    internal static partial void CompactionFailed(this ILogger logger, string reason);

    /// <summary>A process could not connect to its checkpoint server.</summary>
    /// <remarks>Check the limit of open files.</remarks>
    [LoggerMessage(105, LogLevel.Warning, "A program could not connect: {Reason}")]
    internal static partial void AcceptFailed(this ILogger logger, string reason);

    /// <summary>A process was rejected by the checkpoint server.</summary>
    /// <remarks>Run <c>ccrctl artemis status</c>.</remarks>
    [LoggerMessage(106, LogLevel.Warning, "The connection from a program was rejected: {Reason}")]
    internal static partial void ProgramRejected(this ILogger logger, string reason);

    /// <summary>The group's manager has failed, so checkpoints have ended.</summary>
    /// <remarks>Run <c>df -h</c>, then restart the group.</remarks>
    [LoggerMessage(
        107, LogLevel.Warning,
        "The group's manager has failed. No more checkpoints are taken until the group is restarted.")]
    internal static partial void ManagerFailed(this ILogger logger);

    /// <summary>The group has trouble with its manager.</summary>
    /// <remarks>Run <c>ccrctl check</c>.</remarks>
    [LoggerMessage(108, LogLevel.Warning, "{Message}")]
    internal static partial void SessionMessage(this ILogger logger, string message);

    /// <summary>A connection to the group failed or was rejected.</summary>
    /// <remarks>Check the address that it names.</remarks>
    [LoggerMessage(109, LogLevel.Warning, "{Message}")]
    internal static partial void ListenerMessage(this ILogger logger, string message);
}
