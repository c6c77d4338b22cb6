using System.Data.Common;

namespace Ccr.Resources.Databases;

/// <summary>
/// Tells who may have committed a prepared transaction in one database during one attempt of a snapshot (ADR 0039).
/// A scan for branches misses a transaction that begins and ends between two scans.
/// </summary>
internal abstract class CommitWatch
{
    /// <summary>The suspect where the server does not say who it was.</summary>
    public const string Anyone = "a program that uses XA";

    /// <summary>True if it cannot tell the application's commits from others, and so only works in the pause.</summary>
    public abstract bool NeedsPause { get; }

    /// <summary>Only needed with <see cref="NeedsPause"/>. Otherwise it began with the session's transaction.</summary>
    public virtual Task BeginAsync(DbConnection connection) => Task.CompletedTask;

    /// <summary>Describes each suspect in the same words in all databases.</summary>
    /// <param name="connection">The one that it began on.</param>
    /// <param name="paused">The tags of the processes whose decisions the pause stops.</param>
    public abstract Task<string[]> EndAsync(DbConnection connection, IReadOnlySet<string> paused);
}
