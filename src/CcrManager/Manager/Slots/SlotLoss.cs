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

/// <summary>Why a process no longer has a slot.</summary>
internal sealed record SlotLoss(SlotLossKind Kind, string Node, string Detail = "", string Holder = "")
{
    public string Text => Kind switch
    {
        SlotLossKind.Vanished => $"The store has lost the slot {Node}.",
        SlotLossKind.OtherOwner => $"The slot {Node} has had another owner, which prepared the branch {Detail}.",
        SlotLossKind.WriteUnconfirmed => $"The slot {Node} is closed, and the store did not confirm its last write.",
        SlotLossKind.PassedOn => $"{Holder} passes the slot {Node} on, because it lacks the database {Detail}.",
        _ when Holder.Length > 0 => $"{Holder} has taken over the slot {Node} {Detail}.",
        _ => $"Another replica has taken over the slot {Node}: this process was paused, or could not reach the store.",
    };
}
