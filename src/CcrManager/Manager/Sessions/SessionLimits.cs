namespace Ccr.CcrManager.Sessions;

/// <summary>
/// How many may be connected to one manager's own socket. Each kind has places of its own, so that no crowd of one kind
/// keeps another out: an operator gets in, whatever Clients do (docs/reference/ccrctl.md, Limits).
/// </summary>
internal static class SessionLimits
{
    /// <summary>Connections that have not said yet what they are.</summary>
    public const int GreetingMax = 4_096;

    /// <summary>Clients that have opened no atomic action yet.</summary>
    public const int IdleClientsMax = ManagerLimits.WaitQueueMax;

    /// <summary>Clients in all.</summary>
    public const int ClientsMax = ManagerLimits.SessionsMax;

    /// <summary>Servers, with the Location Server.</summary>
    public const int ServersMax = ManagerLimits.ServersMax + 24;

    /// <summary>Operators: ccrctl, and whatever watches the node.</summary>
    public const int OperatorsMax = 1_024;

    /// <summary>All of them: what the listener has to let in.</summary>
    public const int ConnectionsMax = GreetingMax + ClientsMax + ServersMax + OperatorsMax;

    /// <summary>Long lists whose next part is kept for whoever asked.</summary>
    public const int ListsKeptMax = 64;
}
