namespace Ccr.Artemis;

/// <summary>
/// One attempt has failed for a transient reason. <see cref="CheckpointTaker"/> catches it, and tries again.
/// </summary>
internal sealed class RetryCheckpointException(Failure why, string message) : Exception(message)
{
    internal Failure Why { get; } = why;

    /// <summary>The reason comes from another node of the group, and names that node.</summary>
    internal bool IsRelayed { get; init; }
}
