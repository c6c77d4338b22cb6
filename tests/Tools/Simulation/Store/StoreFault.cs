using System.Text.RegularExpressions;

namespace Ccr.Simulation.Store;

/// <summary>A mistake that is seeded into the store. The simulation has to find each.</summary>
internal enum StoreFault
{
    None,

    /// <summary>An owner that wakes up can still write.</summary>
    WriteIgnoresMark,

    /// <summary>A write that was given up for lost can arrive after later ones.</summary>
    WriteIgnoresPosition,

    /// <summary>A takeover succeeds although the owner has written since the row was read.</summary>
    TakeoverIgnoresWrites,

    /// <summary>Two replicas that take over at once both succeed.</summary>
    TakeoverIgnoresTakeovers,

    /// <summary>An owner whose reply was lost is told that its last batch does not count.</summary>
    TakeoverNotesEarlierPosition,

    /// <summary>A clone cannot be told from its original. This and the later ones need ordinary events.</summary>
    CloneHasSameMachine,

    /// <summary>A replica that has run through a switchover does not pass its proof on to the other slots.</summary>
    ProofIsNotRecorded,

    /// <summary>A slot with nothing unfinished is never retired.</summary>
    RetirementDoesNothing,

    /// <summary>A slot is retired although its databases have branches.</summary>
    ScanShowsNothing,
}

/// <summary>Seeds a fault into the product's statements, on their way to the store.</summary>
internal static class StoreFaults
{
    internal static string Apply(this StoreFault fault, string sql) => fault switch
    {
        StoreFault.WriteIgnoresMark when sql.StartsWith("START", StringComparison.Ordinal) =>
            Regex.Replace(sql, @" AND mark = \d+", ""),
        StoreFault.WriteIgnoresPosition => Regex.Replace(sql, @" AND position IN \(\d+, \d+\)", ""),
        StoreFault.TakeoverIgnoresWrites => Regex.Replace(sql, @" AND beat = \d+ AND position = \d+", ""),
        StoreFault.TakeoverIgnoresTakeovers => Regex.Replace(
            sql, @"OR mark = (\d+) AND beat = \d+ AND position = \d+", "$0 OR mark <> $1"),
        StoreFault.TakeoverNotesEarlierPosition => Regex.Replace(
            sql, @"(?<=:)\d+(?=:\w*', state)", position => $"{long.Parse(position.ValueSpan, provider: null) - 1}"),
        StoreFault.ProofIsNotRecorded => Regex.Replace(sql, @" AND origin = '\w", "$0?"),
        StoreFault.RetirementDoesNothing when sql.Contains("'free', epoch", StringComparison.Ordinal) =>
            sql.Replace(" AND beat = ", " AND beat < ", StringComparison.Ordinal),
        _ => sql,
    };
}
