using System.Globalization;

namespace Ccr.Resources.Xa;

/// <summary>
/// What a database needs later to settle a branch whose end nobody saw: the backend that worked for it, and its
/// transaction's number. As text "pid=4711;xid=815"; it stands in the log with the branch.
/// </summary>
/// <remarks>
/// Once the branch is prepared, no backend works for it any more, and where the timeline is known it stands in that
/// place, with a sign: "pid=+2;xid=815". An earlier version reads a backend there, and does not use it beside a number.
/// </remarks>
/// <param name="Backend">PostgreSQL's process, MySQL's and MariaDB's connection; 0 when not known.</param>
/// <param name="Xid">PostgreSQL's 64-bit transaction number; 0 when there is none.</param>
public readonly record struct BranchNote(int Backend, ulong Xid)
{
    private const string PidHead = "pid=";
    private const string XidHead = ";xid=";
    private const char TimelineSign = '+';

    /// <summary>
    /// The server's timeline when the branch was prepared (<see cref="ServerLife"/>): on another one the number may be
    /// another transaction's. 0 when it is not known, as in what earlier versions wrote: then the number is believed.
    /// </summary>
    public int Timeline { get; init; }

    /// <summary>"pid=4711;xid=815", or "pid=+2;xid=815" with a timeline.</summary>
    public override string ToString() => Timeline > 0
        ? string.Create(CultureInfo.InvariantCulture, $"{PidHead}{TimelineSign}{Timeline}{XidHead}{Xid}")
        : string.Create(CultureInfo.InvariantCulture, $"{PidHead}{Backend}{XidHead}{Xid}");

    /// <summary>Reads what <see cref="ToString"/> writes.</summary>
    public static bool TryParse(string? text, out BranchNote note)
    {
        note = default;
        int xidAt = text?.IndexOf(XidHead, StringComparison.Ordinal) ?? -1;
        if (xidAt < 0 || !text!.StartsWith(PidHead, StringComparison.Ordinal)
            || !int.TryParse(
                text.AsSpan(PidHead.Length, xidAt - PidHead.Length), CultureInfo.InvariantCulture, out int backend)
            || !ulong.TryParse(text.AsSpan(xidAt + XidHead.Length), CultureInfo.InvariantCulture, out ulong xid))
        {
            return false;
        }

        note = text[PidHead.Length] == TimelineSign
            ? new BranchNote(0, xid) { Timeline = backend }
            : new BranchNote(backend, xid);
        return true;
    }
}
