namespace Ccr.Resources.Xa;

/// <summary>The session settings of one connection during one transaction.</summary>
internal sealed class ConnectionSettings
{
    /// <summary>
    /// The settings of the session that the driver would have given this connection. A closed connection passes them on
    /// to the next one.
    /// </summary>
    public Dictionary<string, object?>? Session { get; set; }

    public bool IsOpen { get; set; }

    /// <summary>
    /// The values that this connection has set itself. They are restored whenever it is opened again.
    /// </summary>
    public Dictionary<string, object?> Own => field ??= [];
}
