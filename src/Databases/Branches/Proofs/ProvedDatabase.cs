using Ccr.Databases.Contracts.Standbys;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Proofs;

/// <summary>One database of a <see cref="ProofKeeper"/>, and what is due for it.</summary>
internal sealed record ProvedDatabase(XaDatabase Database, ProofWriter Writer, ProofJudge Judge)
{
    private ServerTimeline? _noticed;
    private bool _isUnread;

    public bool IsDue { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = true;

    /// <summary>True for a tenant's database that holds proofs, or may.</summary>
    public bool IsHolder { get; private set; }

    public long Turn { get; set; }

    public Task? Identified { get; set; }

    /// <summary>The rows of the last comparison.</summary>
    public HashSet<Guid> Judged { get; set; } = [];

    public bool HasOpenProof => Writer.Own.Any(one => one.Kind != ProofKind.Settled);

    public bool NeedsReading => _isUnread || Judge.IsPending || Writer.Own.Any(
        one => one.Kind != ProofKind.Settled && !Judged.Contains(one.Key)) || (IsDue && !Database.IsTenant);

    public XaDatabase AsHolder()
    {
        IsHolder = true;
        return Database;
    }

    /// <summary>A server loses commits only when it restarts or is replaced.</summary>
    /// <param name="mayHaveLost">True if a named database may have been promoted. A tenant may hold its proofs.</param>
    public void Notice(bool mayHaveLost)
    {
        if (Database.Standbys!.Latest?.Timeline is { } now && now != _noticed)
        {
            bool isNew = (_noticed ?? Judge.Compared) is { } before ? before != now : now.MayBePromoted;
            (IsDue, _isUnread, _noticed) = (IsDue || isNew, _isUnread || isNew, now);
        }

        if (mayHaveLost && Database is { IsTenant: true, HasBegun: true } && !IsHolder)
        {
            (IsHolder, _isUnread) = (true, true);
        }
    }

    public void TakeReading(bool hasNewRows) => (_isUnread, IsDue) = (false, IsDue || hasNewRows);
}
