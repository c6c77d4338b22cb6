namespace Ccr.Artemis;

/// <summary>One reason why a group is not protected.</summary>
/// <param name="Kind">One of the constants. Monitoring sees them in JSON, so they never change.</param>
/// <param name="Text">The cause, in whole sentences.</param>
internal sealed record StatusProblem(string Kind, string Text)
{
    internal const string NotRunning = "not-running";
    internal const string Server = "server";
    internal const string Starting = "starting";
    internal const string NoCheckpoint = "no-checkpoint";
    internal const string Checkpoints = "checkpoints-failing";
    internal const string Manager = "manager";
    internal const string Disk = "disk";
    internal const string Primary = "primary";
    internal const string Backup = "backup";
    internal const string Behind = "backup-behind";
    internal const string Witness = "witness";
    internal const string Settings = "settings";
    internal const string Network = "network";
    internal const string TrialFailed = "trial-failed";
    internal const string TrialPostponed = "trial-postponed";
    internal const string OldJacket = "old-jacket";
    internal const string MissingDirectory = "missing-directory";
    internal const string UncoveredFiles = "uncovered-files";
    internal const string UncoveredSocket = "uncovered-socket";
    internal const string UnrecordedWrites = "unrecorded-writes";
    internal const string LostInput = "lost-input";

    /// <summary>A backup reports this until it gets a checkpoint of the program that runs now.</summary>
    internal static readonly StatusProblem EarlierRun =
        new(Starting, "The last checkpoint is of a program that has exited by itself.");

    /// <summary>What keeps one node from committing checkpoints, or from restoring them.</summary>
    /// <param name="store">Its checkpoints.</param>
    /// <param name="hasManager">Whether its server is registered.</param>
    /// <param name="trial">Null if another node does the trial restores.</param>
    internal static IEnumerable<StatusProblem> OfNode(GroupStore store, bool hasManager, TrialReport? trial)
    {
        if (!hasManager)
        {
            yield return new(Manager, "The transaction manager is unreachable.");
        }

        if (store.IsDiskFull)
        {
            yield return new(Disk, "The disk of the group's directory is full.");
        }

        if (!store.Read(state => state.Candidates.Any()))
        {
            yield return new(NoCheckpoint, "There is no checkpoint yet.");
        }
        else if (trial is { State: not TrialState.Passed })
        {
            yield return trial.State switch
            {
                TrialState.Pending => new(Starting, "The trial restore has not finished yet."),
                TrialState.Postponed => new(TrialPostponed, $"The trial restore is postponed: {trial.Reason}"),
                TrialState.OldJacket => new(OldJacket, trial.Reason),
                _ => new(TrialFailed, $"The trial restore failed: {trial.Reason}"),
            };
        }

        foreach (string directory in trial?.MissingDirectories ?? [])
        {
            yield return new(MissingDirectory, $"The program's installation directory '{directory}' is missing.");
        }
    }

    /// <summary>The same problem, as the other node of a pair reports it.</summary>
    internal StatusProblem On(string node) => this with { Text = $"On {node}: {Text}" };
}
