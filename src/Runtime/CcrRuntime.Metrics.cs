using Ccr.Protocol.Messages;

namespace Ccr;

public sealed partial class CcrRuntime
{
    private Func<NodeHealth> RecentHealth => field ??= () => NamedAfterManager(Health.Recent());

    /// <summary>The metrics and the console must tell replicas apart, which all have one program name.</summary>
    internal NodeHealth NamedAfterManager(NodeHealth report) =>
        (_parts.Manager?.Identity ?? _parts.Client?.Manager) is { } manager
            ? report with { Node = manager.Node.Value }
            : report;
}
