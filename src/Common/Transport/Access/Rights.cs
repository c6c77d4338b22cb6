namespace Ccr.Transport;

/// <summary>What somebody may do at the sockets of a node (SEM-23).</summary>
[Flags]
internal enum Rights
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>Look: status, lists, traces, orphans, where a Server is.</summary>
    Look = 1,

    /// <summary>Begin atomic actions, as a Client.</summary>
    Begin = 2,

    /// <summary>Be a Server or the Location Server, and make databases known.</summary>
    Serve = 4,

    /// <summary>Decide by hand, forget damage, reset a node.</summary>
    Resolve = 8,

    /// <summary>What is left to the user that the service runs as, and to root: it cannot be granted.</summary>
    Own = 16,

    /// <summary>Everything.</summary>
    All = Look | Begin | Serve | Resolve | Own,
}
