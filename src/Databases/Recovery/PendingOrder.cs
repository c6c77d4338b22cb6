using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The manager's order to commit or roll back one branch, until it is answered.</summary>
internal sealed class PendingOrder(Branch branch, bool commits, BranchNote note, IManagerLink link, long number)
{
    public Branch Branch => branch;

    public bool Commits => commits;

    public BranchNote Note => note;

    public IManagerLink Link => link;

    public long Number => number;

    /// <summary>Prepared names of it that we ended.</summary>
    public int EndedNames { get; set; }

    /// <summary>Before the latest scan its owner's transaction was seen to be over: no PREPARE can follow.</summary>
    public bool IsOwnerOver { get; set; }

    /// <summary>At the last try the database that decides about it could not be asked.</summary>
    public bool WaitsForDecider { get; set; }

    /// <summary>A one-phase database decides, so any replica that reaches it may commit the branch.</summary>
    public bool IsOnePhase { get; set; }

    /// <summary>Not tried again before this time.</summary>
    public long NotBeforeMs { get; private set; }

    public int Deferrals { get; private set; }

    /// <summary>It cannot be ended now: the next try comes later each time.</summary>
    public void Defer(long nowMs)
    {
        int doubled = DatabaseLimits.WatchMsMin << Math.Min(Deferrals, 10);
        NotBeforeMs = nowMs + Math.Min(doubled, DatabaseLimits.WatchMsMax);
        Deferrals++;
    }
}

internal interface IManagerLink
{
    /// <summary>True once it has ended: nobody waits for an answer any more.</summary>
    bool IsLost { get; }

    void Send(SessionMessage message);

    void Flush();
}
