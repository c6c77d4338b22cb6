namespace Ccr.Clustering;

/// <summary>The keys of a cluster (ADR 0027). With an empty name, each is the prefix of all of its kind.</summary>
internal sealed class ClusterKeys(string cluster)
{
    /// <summary>The value of <see cref="Lease"/> for a slot that needs no owner.</summary>
    public const string Free = "free";

    /// <summary>An <see cref="OriginRecord"/>. It has the version of this layout.</summary>
    public string Origin => $"/ccr/{cluster}/origin";

    /// <summary>It never exists, so its deletion is a Raft entry that changes nothing.</summary>
    public string Unused => $"/ccr/{cluster}/unused";

    /// <summary>A <see cref="SlotRecord"/>.</summary>
    public string Slot(string node) => $"/ccr/{cluster}/slot/{node}";

    /// <summary>A <see cref="SlotHead"/>: the fence.</summary>
    public string Head(string node) => $"/ccr/{cluster}/head/{node}";

    /// <summary>The owner's address, under its lease. A slot without this key needs a takeover.</summary>
    public string Lease(string node) => $"/ccr/{cluster}/lease/{node}";

    /// <summary>The deputy's name, from a takeover until the node returns.</summary>
    public string Lost(string node) => $"/ccr/{cluster}/lost/{node}";

    public string Log(string node) => $"/ccr/{cluster}/log/{node}/";

    public string Batch(string node, long position, int offset = 0) => $"{Log(node)}{position:x16}.{offset:x8}";

    public string State(string node, string name) => $"/ccr/{cluster}/state/{node}/{name}";

    /// <summary>A <see cref="ServerRecord"/>, under the lease of the node's Location Server.</summary>
    public string Server(string server, string node) => $"{Servers}{Uri.EscapeDataString(server)}/{node}";

    public string Servers => $"/ccr/{cluster}/server/";

    public string Witness(string group) => $"/ccr/{cluster}/witness/{Uri.EscapeDataString(group)}";
}
