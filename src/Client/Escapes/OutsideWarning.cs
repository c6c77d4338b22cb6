namespace Ccr.Client;

/// <summary>
/// Warnings about work that is not in the transaction that its code suggests. The kind is the value of the log
/// property OutsideTransaction, which alerts select.
/// </summary>
internal static class OutsideWarning
{
    /// <summary>A write on a connection that is not part of the transaction.</summary>
    public const string OtherConnection = "other-connection";

    /// <summary>A request has succeeded at a service that has not joined.</summary>
    public const string Service = "service";

    /// <summary>A task has outlived its failed attempt.</summary>
    public const string LateTask = "late-task";
}
