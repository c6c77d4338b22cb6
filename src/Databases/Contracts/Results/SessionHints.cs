namespace Ccr.Resources.Xa;

/// <summary>What the branches of one database have learned about its sessions. Any thread may read or set it.</summary>
internal sealed class SessionHints
{
    private volatile bool _pins;
    private volatile bool _readsSettings;

    /// <summary>Null unless the engine reports the positions of its standbys.</summary>
    public StandbyWatch? Standbys { get; set; }

    /// <summary>True behind a pooler: a branch keeps its session between the two phases.</summary>
    public bool Pins
    {
        get => _pins;
        set => _pins = value;
    }

    /// <summary>
    /// True once a session has had another role or synchronous standbys. From then on PREPARE also reads the session's
    /// settings. Without that reading the commit is equally safe, and takes a further round trip in those two cases.
    /// </summary>
    public bool ReadsSettings
    {
        get => _readsSettings || _pins;
        set => _readsSettings = value;
    }

    /// <summary>True once a library has borrowed a session. From then on each branch is guarded for that.</summary>
    public bool IsLent { get; set; }

    /// <summary>True from a failure that a setting of the server may have caused, until that is ruled out.</summary>
    public bool HasFailedToPrepare { get; set; }

    /// <summary>Null if the database's engine needs none.</summary>
    public IBranchGuard? Guard { get; set; }
}
