using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using BranchEnd = Ccr.Client.BranchEnd;

namespace Ccr.SystemTransactions;

/// <summary>
/// A scope that a database has committed, and whose drivers have had their second phase. Nobody says how that went, so
/// the databases are asked: what is prepared still is left to the manager, and what an administrator undid is damage
/// (SEM-4).
/// </summary>
internal sealed class DecidedScope(CcrTransactions owner, AssistedWork work, AssistedVote vote)
{
    private readonly Dictionary<string, (ulong Number, BranchEnd End)> _ends = new(StringComparer.Ordinal);

    /// <summary>The numbers of its transactions at a database.</summary>
    public IEnumerable<ulong> NumbersAt(string database) => vote.Found[database];

    /// <summary>
    /// The database said of some transactions, maybe its own, that they are not committed. On another timeline than
    /// that of the vote a number may be another transaction's: the manager is to look.
    /// </summary>
    public void IsNotCommitted(string database, IReadOnlyDictionary<ulong, TransactionFate> open, int timeline)
    {
        if (timeline != vote.Timelines.GetValueOrDefault(database))
        {
            LeaveAt(database);
            return;
        }

        foreach (ulong number in vote.Found[database].Where(open.ContainsKey))
        {
            if (open[number] == TransactionFate.RolledBack)
            {
                _ends[database] = (number, new BranchEnd(DoneOutcome.RolledBack, ErrorMessages.Undone(number)));
            }
            else
            {
                _ends.TryAdd(database, (number, BranchEnd.HandedOver));
            }
        }
    }

    /// <summary>The manager is to look there, and to end what is prepared.</summary>
    public void LeaveAt(string database)
    {
        if (vote.Found[database] is [ulong number, ..])
        {
            _ends.TryAdd(database, (number, BranchEnd.HandedOver));
        }
    }

    /// <summary>All databases were asked.</summary>
    public void IsOver()
    {
        IReadOnlyList<Damage> damages = work.End.IsOver(
            [.. _ends.Select(end => (work.BranchAt(end.Key, vote.NoteOf(end.Key, end.Value.Number)), end.Value.End))],
            isCommitted: true);
        if (damages.Count > 0)
        {
            // Foreign code hears of it, and must not hold up the scopes of the round.
            _ = Task.Run(() => owner.Report(work.Action, CcrOutcome.Committed(damages)));
        }
    }
}
