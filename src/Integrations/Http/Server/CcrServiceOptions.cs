using Ccr.Client.Settings;

namespace Ccr.Http;

/// <summary>The options of a service that takes part in its callers' transactions.</summary>
public sealed class CcrServiceOptions
{
    /// <summary>The configuration section.</summary>
    public const string Section = IHttpSupport.Section;

    /// <summary>The service's name, unique over all nodes. <c>AddCcr</c> sets it.</summary>
    public string Name { get; set; } = "";

    /// <summary>The data directory of the service's node. <c>AddCcr</c> sets it.</summary>
    public string NodeData { get; set; } = "";

    /// <summary>Where callers reach the service, as <c>tcp:HOST:PORT</c>. It only informs people and tools.</summary>
    public IList<string> Addresses { get; } = [];

    /// <summary>Runs the requests of one transaction one after the other, because they share its connections.</summary>
    public bool OneRequestAtATime { get; set; } = true;

    /// <summary>
    /// Tells callers to require the header <c>ccr-response</c>. With false, they take a gateway's own response for the
    /// service's.
    /// </summary>
    public bool RequireResponseHeader { get; set; } = true;

    /// <summary>How long a request waits for another request of its transaction. -1 means no limit.</summary>
    public int RequestWaitMs { get; set; } = 30_000;

    /// <summary>How long a commit waits for a running request. -1 means no limit.</summary>
    public int RequestPatienceMs { get; set; } = 5_000;
}
