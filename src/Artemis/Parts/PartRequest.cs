namespace Ccr.Artemis;

/// <summary>How a node serves its part of a group that was started on another one.</summary>
public sealed record PartRequest
{
    /// <summary>Where the part keeps its things.</summary>
    public required GroupFolder Folder { get; init; }

    /// <summary>With this node's data folder, the home, and the host, which may be left to the home at first.</summary>
    public required GroupSettings Settings { get; init; }

    /// <summary>The program of a new part; empty: there was one, which comes back when the home restarts.</summary>
    public IReadOnlyList<string> Command { get; init; } = [];

    /// <summary>Takes lines for the log.</summary>
    public Action<string> Log { get; init; } = static _ => { };

    /// <summary>Takes those that the user has to see.</summary>
    public Action<string> Tell { get; init; } = static _ => { };
}
