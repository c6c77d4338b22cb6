using Ccr.Client;

namespace Ccr.CcrManager.Health;

/// <summary>One check of a <see cref="HealthMonitor"/>. A companion, a slot or a slot store may implement it.</summary>
internal interface IHealthSource
{
    /// <summary>What it checks, for the message that it could not.</summary>
    string Subject => "the log store";

    /// <summary>Adds what it finds. An exception or a timeout is reported as a check that failed.</summary>
    Task CheckAsync(HealthFindings findings, CancellationToken cancellation);
}
