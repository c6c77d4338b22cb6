namespace Ccr.Resources.Xa;

/// <summary>
/// The server that answered is a standby or a read-only replica: what it does not show may well stand at the primary.
/// </summary>
internal sealed class StandbyException(string message) : InvalidOperationException(message);
