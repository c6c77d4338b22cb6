using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Branches.Application;

namespace Ccr.Resources.Xa;

/// <summary>
/// The open transactions of all connections that share a branch's session. They are savepoints on one stack, so a
/// rollback undoes every later statement, also those of other connections. Only the statement that has exclusive use of
/// the session may use this class.
/// </summary>
internal sealed class SavepointStack(string database)
{
    private readonly List<XaTransaction> _open = [];
    private List<DbConnection>? _borrowed;

    /// <summary>Set once RunInSavepointAsync has used the session.</summary>
    public UnitOfWork? Unit { get; set; }

    /// <summary>The latest open transaction. It may be read without exclusive use of the session.</summary>
    public XaTransaction? Innermost =>
        Array.FindLast(_open.ToArray(), static one => one is { HasEnded: false, HoldsSession: true });

    /// <summary>
    /// Adds a transaction. Ccr does not see the statements of a borrowed driver connection, so such a connection counts
    /// as working until it is disposed of.
    /// </summary>
    public void Push(XaTransaction part)
    {
        _borrowed?.RemoveAll(LentConnection.IsDisposed);
        part.CoversOthers = _borrowed is [_, ..];
        _open.Add(part);
    }

    public void Lends(DbConnection borrowed)
    {
        (_borrowed ??= []).RemoveAll(LentConnection.IsDisposed);
        _borrowed.Add(borrowed);
        Executes(owner: null);
    }

    /// <summary>Another connection's transaction, for whose end this connection has to wait; or null.</summary>
    public XaTransaction? Blocking(IStatementOwner? owner)
    {
        XaTransaction? other = null;
        foreach (XaTransaction part in _open)
        {
            if (!part.HoldsSession)
            {
                continue;
            }

            if (part.Owner == owner || SaveFlow.IsInside(part))
            {
                return null;
            }

            other = part.HasEnded ? other : part;
        }

        return other;
    }

    /// <summary>Records that a connection executes a statement.</summary>
    public void Executes(IStatementOwner? owner)
    {
        Unit?.NoteWork();
        foreach (XaTransaction part in _open)
        {
            part.CoversOthers |= part.Owner != owner;
        }
    }

    /// <summary>
    /// Ends a transaction. Returns false if its savepoint has to stay, because releasing it would remove another
    /// connection's savepoint.
    /// </summary>
    public bool Commit(XaTransaction part)
    {
        if (IsBelowOthers(part))
        {
            _open.Remove(part);
            return false;
        }

        Pop(part);
        return true;
    }

    /// <summary>Removes a transaction and all later ones.</summary>
    public void Pop(XaTransaction part)
    {
        if (_open.IndexOf(part) is >= 0 and int at)
        {
            _open.RemoveRange(at, _open.Count - at);
        }
    }

    public void ThrowIfRollbackHitsOthers(XaTransaction part)
    {
        if (part.CoversOthers || IsBelowOthers(part))
        {
            throw new InvalidOperationException(
                $"A transaction on a connection to {database} cannot be rolled back alone: another connection to "
                + $"{database} has worked since it began, and both share one session. The whole transaction is rolled "
                + "back instead. End one connection's transaction before you use the other connection. One from "
                + "OpenNpgsql counts as working until it is disposed of.");
        }
    }

    private bool IsBelowOthers(XaTransaction part) =>
        _open.Count > 1 && _open.SkipWhile(one => one != part).Any(one => one.Owner != part.Owner);
}
