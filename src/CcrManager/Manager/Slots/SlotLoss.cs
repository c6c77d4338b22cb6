namespace Ccr.CcrManager;

internal enum SlotLossKind
{
    TakenOver,

    /// <summary>The store no longer has the slot, or has an earlier start of it.</summary>
    Vanished,

    /// <summary>A branch shows that the log has had another owner. The detail is the branch's name.</summary>
    OtherOwner,
    WriteUnconfirmed,

    /// <summary>
    /// The holder passes the slot on, because it lacks a database. The detail is the database's name.
    /// </summary>
    PassedOn,
}

/// <summary>
/// Why a process no longer has a slot. SQL stores and clusters each keep the wording of their earlier releases.
/// </summary>
internal sealed record SlotLoss(SlotLossKind Kind, string Node, string Detail = "", string Holder = "")
{
    public string InDatabase => Kind switch
    {
        SlotLossKind.Vanished => $"The store has lost the slot {Node}.",
        SlotLossKind.OtherOwner => $"The slot {Node} has had another owner, which prepared the branch {Detail}.",
        SlotLossKind.WriteUnconfirmed => $"The slot {Node} is closed, and the store did not confirm its last write.",
        _ => $"Another replica has taken over the slot {Node}: this process was paused, or could not reach the store.",
    };

    public string InCluster => Kind switch
    {
        SlotLossKind.Vanished => $"This process no longer runs {Node}: it was removed from the cluster.",
        SlotLossKind.OtherOwner =>
            $"This process no longer runs {Node}: the branch {Detail} is from another start of its log.",
        SlotLossKind.WriteUnconfirmed => $"It is unknown whether etcd has the last batch of {Node}.",
        SlotLossKind.PassedOn => $"{Holder} passes {Node} on, because it lacks the database {Detail}.",
        _ => $"This process no longer runs {Node}: {Holder} has it {Detail}.",
    };
}
