using System.Data.Common;

namespace Ccr.Resources.Databases;

/// <summary>
/// Proves that no unpaused program has prepared and committed a transaction in one database during an attempt of a
/// snapshot (ADR 0039). A scan for branches misses a transaction that begins and ends between two scans. Each proof
/// compares two readings, and a reading that is missing proves nothing.
/// </summary>
internal abstract class CommitWatch
{
    /// <summary>True when one of the proofs has succeeded in this attempt.</summary>
    public bool IsQuiet { get; protected set; }

    /// <summary>True if this attempt needs the readings within the pause.</summary>
    public virtual bool NeedsPause => true;

    /// <summary>Begins an attempt, before its first scan.</summary>
    /// <param name="connection">The connection that all readings of the attempt use.</param>
    /// <param name="paused">The tags of the processes that the pause stops, and that share no session.</param>
    public virtual Task BeforePauseAsync(DbConnection connection, IReadOnlySet<string> paused)
    {
        IsQuiet = false;
        return Task.CompletedTask;
    }

    /// <summary>Reads within the pause, before the scan that precedes the snapshots.</summary>
    public abstract Task BeginAsync(DbConnection connection, IReadOnlySet<string> paused);

    /// <summary>Reads within the pause, after the scan that follows the snapshots.</summary>
    public abstract Task EndAsync(DbConnection connection, IReadOnlySet<string> paused);

    /// <summary>Ends an attempt, after its last scan.</summary>
    public virtual Task AfterPauseAsync(DbConnection connection, IReadOnlySet<string> paused) => Task.CompletedTask;
}
