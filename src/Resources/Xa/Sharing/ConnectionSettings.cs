namespace Ccr.Resources.Xa;

/// <summary>The session settings of one connection during one transaction.</summary>
internal sealed class ConnectionSettings
{
    /// <summary>The values of the session that the driver would have given it. A closed one passes them on.</summary>
    public Dictionary<string, object?>? Session { get; set; }

    public bool IsOpen { get; set; }

    /// <summary>The values that it has set itself. It gets them back whenever it is opened again.</summary>
    public Dictionary<string, object?> Own => field ??= [];
}
