using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>The log events of primary, backup and witness, 300 to 399. An id never changes its meaning.</summary>
internal static partial class ReplicationLog
{
    // CheckpointServer.IsUrgent recognizes errors by these prefixes, for callers that have only a Log delegate.
    internal const string WithoutBackup = "The program continues without its backup";
    internal const string NoWitness = "No response from the witness";
    internal const string GivesWay = "This node cannot store checkpoints";

    /// <summary>The program runs without its backup.</summary>
    /// <remarks>Start the backup. Do not restart the group on the backup.</remarks>
    [LoggerMessage(300, LogLevel.Error, WithoutBackup + ", with the witness's consent: {Reason}")]
    internal static partial void ContinuingAlone(this ILogger logger, string reason);

    /// <summary>The primary cannot reach the witness.</summary>
    /// <remarks>Start the witness. Do not stop the backup.</remarks>
    [LoggerMessage(301, LogLevel.Error, NoWitness + " {Witness}, so neither node could continue alone: {Reason}")]
    internal static partial void PrimaryWithoutWitness(this ILogger logger, string witness, string reason);

    /// <summary>The backup cannot reach the witness.</summary>
    /// <remarks>Start the witness. Do not stop the primary.</remarks>
    [LoggerMessage(302, LogLevel.Error, NoWitness + ", so this node could not take over: {Reason}")]
    internal static partial void BackupWithoutWitness(this ILogger logger, string reason);

    /// <summary>A node waits for the witness's decision.</summary>
    /// <remarks>Start the witness. Do not restart the group on both nodes.</remarks>
    [LoggerMessage(304, LogLevel.Warning, "{Message}")]
    internal static partial void WaitingForWitness(this ILogger logger, string message);

    /// <summary>The witness's decision cannot be written.</summary>
    /// <remarks>Run <c>df -h</c>. Do not delete the witness's data.</remarks>
    [LoggerMessage(
        305, LogLevel.Warning,
        "The witness's decision could not be saved, and will be requested again: {Reason}")]
    internal static partial void VerdictNotSaved(this ILogger logger, string reason);

    /// <summary>The backup could not be brought up to date.</summary>
    /// <remarks>Run <c>ccrctl artemis status</c>.</remarks>
    [LoggerMessage(306, LogLevel.Warning, "{Reason}")]
    internal static partial void CatchUpFailed(this ILogger logger, string reason);

    /// <summary>The group has its backup again.</summary>
    [LoggerMessage(307, LogLevel.Information, "{Backup} keeps the backup again.")]
    internal static partial void PairedAgain(this ILogger logger, string backup);

    /// <summary>The backup has taken over, so the local copy is killed.</summary>
    /// <remarks>Run <c>ccrctl artemis status</c> on the other node. Do not force a restart here.</remarks>
    [LoggerMessage(308, LogLevel.Warning, "{Node} has taken the program over. Killing the local copy, process {Pid}.")]
    internal static partial void ProgramTakenOver(this ILogger logger, string node, int pid);

    /// <summary>Checkpoints from before a failover were deleted.</summary>
    [LoggerMessage(
        309, LogLevel.Information,
        "The program has continued on {Node}. The older checkpoints on this node were removed.")]
    internal static partial void OutdatedCheckpointsRemoved(this ILogger logger, string node);

    /// <summary>Unused checkpoint data remains.</summary>
    /// <remarks>Run <c>df -h</c>. Do not delete segments.</remarks>
    [LoggerMessage(310, LogLevel.Warning, "Unused checkpoint data could not be removed. No data was lost: {Reason}")]
    internal static partial void CleanupFailed(this ILogger logger, string reason);

    /// <summary>The backup of one part cannot be stored.</summary>
    /// <remarks>Run <c>df -h</c> on the backup.</remarks>
    [LoggerMessage(311, LogLevel.Warning, "The backup of a part cannot be stored: {Reason}")]
    internal static partial void PartBackupFailed(this ILogger logger, string reason);

    /// <summary>The witness has decided which node continues.</summary>
    [LoggerMessage(312, LogLevel.Information, "{Node} has won the pairing {Pairing:x32}.")]
    internal static partial void PairingWon(this ILogger logger, string node, UInt128 pairing);

    /// <summary>The witness could not decide a claim.</summary>
    /// <remarks>Run <c>df -h</c> on the witness. Do not delete its data.</remarks>
    [LoggerMessage(313, LogLevel.Warning, "A claim could not be decided: {Reason}")]
    internal static partial void ClaimFailed(this ILogger logger, string reason);

    /// <summary>The primary cannot store checkpoints, and lets the backup take over.</summary>
    /// <remarks>
    /// Repair its disk, and run <c>artemis up</c> there. Do not restart the group there with <c>--alone</c>.
    /// </remarks>
    [LoggerMessage(314, LogLevel.Error, GivesWay + ", and lets {Backup} take over. {Reason}")]
    internal static partial void GivingWay(this ILogger logger, string backup, string reason);
}
