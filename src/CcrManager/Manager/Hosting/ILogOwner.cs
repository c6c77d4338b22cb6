using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

/// <summary>A running manager, for a companion that looks for copies of its log (SEM-6).</summary>
internal interface ILogOwner
{
    /// <summary>True when this is an identifier of the current epoch that the manager has not given out.</summary>
    bool NeverGave(AtomicActionId action);

    /// <summary>Returns a test for the Servers that a live transaction names, or a record after a crash.</summary>
    Task<Func<string, bool>> FindNeededServersAsync(CancellationToken cancel);

    /// <summary>Stops the manager. It does not start on this log again.</summary>
    /// <param name="why">The evidence.</param>
    /// <param name="source">The component or database that has shown the evidence.</param>
    void StopAsCopy(string why, string source);
}
