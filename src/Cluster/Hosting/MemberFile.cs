using System.Text.Json;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Transport;

namespace Ccr.Clustering;

/// <summary>
/// The file in a node's directory that says where its log is. It keeps the node from starting on another log, and tells
/// ccrctl how to reach etcd. Only the node's user can read it.
/// </summary>
internal sealed record MemberFile(
    string Node, string Log, uint Epoch, ClusterOptions Cluster, int Format = Records.Format)
{
    /// <summary>Null for a node that is in no cluster.</summary>
    public static MemberFile? Read(NodeLayout layout) => File.Exists(ClusterMark.PathOf(layout))
        ? Records.Parse(NodeFiles.ReadText(ClusterMark.PathOf(layout)), Records.Default.MemberFile)
        : null;

    /// <summary>Keeps it as an old log is kept, so that a new log begins with a high epoch.</summary>
    public static void MoveAside(NodeLayout layout)
    {
        if (File.Exists(ClusterMark.PathOf(layout)))
        {
            NodeLayout old = new($"{layout.LogDirectory}.old-{DateTime.UtcNow:yyyyMMdd-HHmmss-fff}");
            old.CreateRoot();
            File.Move(ClusterMark.PathOf(layout), ClusterMark.PathOf(old));
        }
    }

    public void Write(NodeLayout layout) =>
        ClusterMark.Write(layout, JsonSerializer.SerializeToUtf8Bytes(this, Records.Default.MemberFile));
}
