namespace Ccr.Clustering;

internal enum SlotObjectionKind
{
    Moving,
    OldCopy,

    /// <summary>The detail says what is wrong with the log.</summary>
    Damaged,
}

/// <summary>Why no manager may run the log of a node.</summary>
internal sealed record SlotObjection(SlotObjectionKind Kind, string Node, string Detail = "")
{
    /// <summary>What the slot's record alone shows, or null.</summary>
    public static SlotObjection? To(string node, SlotRecord record, string origin) =>
        record.IsMoving ? new(SlotObjectionKind.Moving, node)
        : record.Origin == origin ? null
        : new(SlotObjectionKind.OldCopy, node);

    public IOException ToException() => new(Kind switch
    {
        SlotObjectionKind.Moving =>
            $"The log of {Node} is being moved. Finish 'ccrctl cluster join' or 'leave' on its machine.",
        SlotObjectionKind.OldCopy =>
            $"The log of {Node} is not used, because etcd is an old copy, and commit records may be missing. "
            + $"'ccrctl recover --store ETCD-URL --slot {Node}' shows what would be committed and rolled back, and "
            + $"asks. So does 'ccrctl cluster accept {Node}'. In a clone, add --discard to the first.",
        _ => $"The log of {Node} in etcd is damaged: {Detail}. Finish its prepared branches manually, and run "
            + $"'ccrctl cluster remove {Node}'.",
    });
}
