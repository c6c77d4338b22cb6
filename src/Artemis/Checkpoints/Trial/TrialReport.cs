namespace Ccr.Artemis;

/// <summary>The state of a group's trial restore on one machine.</summary>
internal enum TrialState
{
    /// <summary>None has finished yet.</summary>
    Pending,

    /// <summary>The checkpoint was restored up to the last step before the program's own code.</summary>
    Passed,

    /// <summary>A restart on this machine would fail.</summary>
    Failed,

    /// <summary>It could not run now, for example for lack of memory.</summary>
    Postponed,

    /// <summary>The checkpoint has the jacket of release 0.2.0 or earlier, which cannot stop in time.</summary>
    OldJacket,
}

/// <summary>The result of a trial restore, which 'artemis status' and 'artemis verify' show.</summary>
/// <param name="State">How it ended.</param>
/// <param name="Reason">Why it has not passed, in whole sentences. Empty if it has.</param>
/// <param name="Checkpoint">The checkpoint that was tried, or 0.</param>
/// <param name="SinceMs">Since when the state has been the same, in Unix time.</param>
internal sealed record TrialReport(TrialState State, string Reason, long Checkpoint, long SinceMs)
{
    /// <summary>The program's installation directories that this machine lacks, whatever the state is.</summary>
    internal IReadOnlyList<string> MissingDirectories { get; init; } = [];

    /// <summary>Combines the reports of a group's parts. A failure counts most, and a pass least.</summary>
    internal static TrialReport Worst(IReadOnlyList<TrialReport> reports) =>
        reports.MaxBy(one => one.State switch { TrialState.Failed => 2, TrialState.Passed => 0, _ => 1 })! with
        {
            MissingDirectories = [.. reports.SelectMany(one => one.MissingDirectories).Distinct()],
        };
}
