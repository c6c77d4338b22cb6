namespace Ccr.Client.Settings;

/// <summary>
/// A marker service, registered in a host's container when one of its Servers keeps state on this machine. An embedded
/// manager then keeps its log in a directory (ADR 0021).
/// </summary>
/// <param name="Reason">The reason, worded as the last clause of a message.</param>
internal sealed record NodeDirectoryRequirement(string Reason);
