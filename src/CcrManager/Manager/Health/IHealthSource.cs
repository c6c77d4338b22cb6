using Ccr.Client;

namespace Ccr.CcrManager.Health;

/// <summary>One check of a <see cref="HealthMonitor"/>. A companion, a slot or a slot store may implement it.</summary>
internal interface IHealthSource
{
    /// <summary>Names what is checked, in the message about a failed check.</summary>
    string Subject => "the log store";

    /// <summary>Adds problems and readings. An exception or a timeout is reported as a failed check.</summary>
    Task CheckAsync(HealthFindings findings, CancellationToken cancellation);
}
