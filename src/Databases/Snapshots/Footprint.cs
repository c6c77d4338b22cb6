using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Shows that a process which keeps marks uses a database. It comes from a mark, or from a session.</summary>
/// <param name="Database">The database's name.</param>
/// <param name="Mark">The process. Its log is 0 if only a session has shown it.</param>
/// <param name="IsPaused">True if the pause stops the process's log.</param>
/// <param name="Text">Describes the footprint in an error.</param>
internal sealed record Footprint(string Database, ProcessMark Mark, bool IsPaused, string Text)
{
    /// <summary>Returns a footprint of a process that may commit in two of the databases during a pause.</summary>
    public static Footprint? FirstSuspect(Footprint[] all) => Array.Find(all, one => one.IsSuspectAmong(all));

    /// <summary>True if the log's transactions stay in one of the databases, and involve no other log.</summary>
    public static bool IsConfined(ulong log, IEnumerable<Footprint> all) =>
        all.Where(one => one.Mark.Log == log).ToArray() is [var first, ..] same
        && Array.TrueForAll(same, one => one.Database == first.Database && one.Mark.Traits == MarkTraits.None);

    /// <summary>
    /// A transaction of two processes has a service among them. A paused service counts too, because it commits when
    /// its caller tells it to. A paused process that serves nobody is the root, so its transaction cannot be decided.
    /// </summary>
    private bool IsSuspectAmong(Footprint[] all) => !IsPaused && (Mark.Traits.HasFlag(MarkTraits.Incomplete)
        || Array.Exists(all, other => other.Database != Database && (other.Mark.Process == Mark.Process
            || (Mark.Traits != MarkTraits.None && other.Mark.Traits.HasFlag(MarkTraits.Serves)))));
}
