using Ccr.Protocol.Machine;

namespace Ccr.AtomicActions;

/// <summary>What a Server reports of one branch: when it registers, or when it has scanned its database.</summary>
internal enum Report
{
    /// <summary>Prepared, and ended since by an order of this session: the report is older than that.</summary>
    Outdated,

    /// <summary>Anything that was promised to another manager, another log, or a later start of this one.</summary>
    PromisedElsewhere,

    /// <summary>Prepared, by a Server that was told to prepare.</summary>
    Ready,

    /// <summary>Prepared, as a scan of a database shows: whoever prepared it may be about to say so.</summary>
    Scanned,

    /// <summary>Decided by the Server alone.</summary>
    DecidedAlone,
}

/// <summary>How a reported branch stands here.</summary>
internal enum Situation
{
    /// <summary>Its action is set aside.</summary>
    Held,

    /// <summary>Live: its Server was told to decide alone, and has not answered.</summary>
    Deciding,

    /// <summary>Live: an application's own, which it has not ended, or was told to commit.</summary>
    Enlisted,

    /// <summary>Live: its Server owes an answer, or waits for an order.</summary>
    Open,

    /// <summary>Its action is live; it was told to commit, and has confirmed.</summary>
    Confirmed,

    /// <summary>Its action is live; it has ended, or changed nothing, and was never told to commit.</summary>
    Over,

    /// <summary>There is no such branch, and the action committed.</summary>
    Committed,

    /// <summary>There is no such branch; the action committed, and its Client knows.</summary>
    Acknowledged,

    /// <summary>There is no such branch, and the action may still begin it.</summary>
    MayBegin,

    /// <summary>There is no such branch, and nothing speaks for it.</summary>
    Unknown,
}

/// <summary>What is done about a report.</summary>
internal enum ReportAnswer
{
    /// <summary>Nothing: the Server goes on holding what it holds.</summary>
    Drop,

    /// <summary>Says that another manager was promised, and has to be asked.</summary>
    NotMine,

    /// <summary>Tells the branch, which knows what to do.</summary>
    Tell,

    /// <summary>Orders commitment.</summary>
    Commit,

    /// <summary>Orders rollback: it is presumed.</summary>
    RollBack,

    /// <summary>Keeps the outcome for the Client, unless one is kept.</summary>
    Keep,
}

/// <summary>One cell of the table.</summary>
/// <param name="Answer">What is done.</param>
/// <param name="Rule">Why: the rule that the row follows.</param>
internal readonly record struct ReportCell(ReportAnswer Answer, string Rule);

/// <summary>
/// What a Server's report means, for every report and every situation. Each cell is taken at a real lane by a test.
/// </summary>
/// <remarks>
/// <para>
/// "Ready" and "unknown" is the presumption at work. Suppose osaka's Server has voted, and osaka's manager is killed
/// before log-ready is forced: READY was never said, so that the superior can only have rolled back. The manager comes
/// back without a record, the Server reports its promise, and is told to roll back.
/// </para>
/// <para>
/// "Scanned" and "may-begin" is why a scan must be patient. Suppose a program has prepared its branch, and a scan sees
/// it while the program's Enlist is still on its way: told to roll back now, the database would undo live work. The
/// next scan shows the branch again, if it is still there.
/// </para>
/// </remarks>
internal static class ReportTable
{
    private const string Rows = """
        report             | held | deciding | enlisted | open     | confirmed | over      | rule
        outdated           | drop | drop     | drop     | drop     | drop      | drop      | its answer is newer
        promised-elsewhere | drop | not-mine | not-mine | not-mine | not-mine  | not-mine  | SEM-3
        ready              | drop | drop     | tell     | drop     | commit    | roll-back | SEM-8
        scanned            | drop | drop     | tell     | drop     | commit    | roll-back | SEM-10
        decided-alone      | drop | tell     | keep     | keep     | keep      | keep      | SEM-5
        report             | committed | acknowledged | may-begin | unknown   | rule
        outdated           | drop      | drop         | drop      | drop      | its answer is newer
        promised-elsewhere | not-mine  | not-mine     | not-mine  | not-mine  | SEM-3
        ready              | commit    | commit       | roll-back | roll-back | SEM-1
        scanned            | commit    | drop         | drop      | roll-back | SEM-9, SEM-10
        decided-alone      | keep      | keep         | keep      | keep      | SEM-5
        """;

    private static readonly TextTable<Situation, Report, ReportCell> Table =
        new(Rows, static (text, _, rule) => new(TextTable.Named<ReportAnswer>(text), rule));

    /// <summary>Cells that were never taken, as "REPORT in STANDING": what a run did not see.</summary>
    internal static IEnumerable<string> NeverTaken => Table.NeverTaken(static _ => true);

    internal static ReportCell CellOf(Situation situation, Report report) => Table[situation, report];

    /// <summary>The cell for a report that came now.</summary>
    internal static ReportCell Take(Situation situation, Report report) => Table.Take(situation, report);
}
