namespace Ccr.CcrManager;

internal enum SlotReasonKind
{
    NoStore,
    DatabaseDown,
    EtcdDown,
    NoSlot,
    ManagerFailed,
    MayBeFenced,
}

/// <summary>Why a process cannot run a transaction. Only exceptions, logs and reports turn it into text.</summary>
/// <param name="Kind">What is wrong.</param>
/// <param name="Subject">The store.</param>
/// <param name="Detail">The message of the error behind it, or null.</param>
internal sealed record SlotReason(SlotReasonKind Kind, string Subject = "", string? Detail = null)
{
    public override string ToString() => Kind switch
    {
        SlotReasonKind.NoStore =>
            $"The log store is not available, because {Detail}. UseLogInDatabase or UseLog names its place.",
        SlotReasonKind.DatabaseDown =>
            $"The log store in {Subject} does not answer.{(Detail is null ? "" : " ")}{Detail}",
        SlotReasonKind.EtcdDown => Detail ?? "etcd has not answered for a whole lease.",
        SlotReasonKind.NoSlot =>
            $"This process has no slot in the log store of {Subject} at the moment. {Detail ?? "It is being taken."}",
        SlotReasonKind.MayBeFenced =>
            "This process was paused or cut off from the log store, so another replica may have taken over. The "
            + "transaction is rolled back: try it again.",
        _ => Detail ?? "The manager has stopped.",
    };
}
