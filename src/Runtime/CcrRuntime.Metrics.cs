using Ccr.CcrManager;
using Ccr.Protocol.Messages;

namespace Ccr;

public sealed partial class CcrRuntime
{
    private ApplicationMetrics Metrics => field ??= new(
        () => NamedAfterManager(Health.Recent()), () => ManagerName ?? Setup.Program, () => _parts.Health.Journal);

    private string? ManagerName => (_parts.Manager?.Identity ?? _parts.Client?.Manager)?.Node.Value;

    /// <summary>
    /// Names a report after the manager. The metrics and the console must distinguish replicas, which all have the same
    /// program name.
    /// </summary>
    internal NodeHealth NamedAfterManager(NodeHealth report) =>
        ManagerName is { } name ? report with { Node = name } : report;
}
