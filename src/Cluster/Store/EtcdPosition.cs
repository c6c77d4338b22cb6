using System.Globalization;
using System.Text;
using Ccr.Client;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Clustering;

/// <summary>
/// How far a node has seen etcd get. It is kept in the node's directory, where a restore of etcd does not reach.
/// </summary>
/// <param name="Origin">The history.</param>
/// <param name="Revision">A revision of it.</param>
/// <param name="Head">That of the node's slot. Only its owner advances it, so it cannot catch up.</param>
internal sealed record EtcdPosition(string Origin, long Revision, SlotHead Head)
{
    private const int Bytes = 128;

    /// <summary>etcd's history, which is a new one if etcd lacks what the node has seen.</summary>
    public static string Verify(ClusterConnection cluster, string node, NodeLayout layout) =>
        // The file is read first: a running node advances it.
        Read(layout) is { } seen && seen.Contradicts(cluster.ReadSlot(node)) is { } why
            ? cluster.Verify(seen.Origin, why)
            : cluster.Verify();

    /// <summary>It is not flushed, so that no commit waits for the disk. An earlier position is still true.</summary>
    public void Write(NodeLayout layout)
    {
        try
        {
            using SafeFileHandle file = File.OpenHandle(
                PathOf(layout), FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
            string text = string.Create(CultureInfo.InvariantCulture, $"1 {Origin} {Revision} {Head}");
            RandomAccess.Write(file, Encoding.ASCII.GetBytes(text.PadRight(Bytes - 1) + '\n'), 0);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The log is in etcd, and must go on when this disk is full.
        }
    }

    /// <summary>Null without a file, or for one that a crash has left empty.</summary>
    private static EtcdPosition? Read(NodeLayout layout) => File.Exists(PathOf(layout))
        && Encoding.UTF8.GetString(Transport.NodeFiles.ReadBytes(PathOf(layout))).TrimEnd().Split(' ', 4)
            is ["1", var origin, var at, var head]
        && long.TryParse(at, CultureInfo.InvariantCulture, out long revision) && SlotHead.Parse(head) is { } parsed
            ? new EtcdPosition(origin, revision, parsed)
            : null;

    /// <summary>Why that slot must be from an old copy of this history, or null.</summary>
    private string? Contradicts(SlotView view) => view.Revision < Revision ? "its revision has gone back"
        : SlotHead.Parse(view.Head) is { } stored && stored.Mark == Head.Mark && stored.Step < Head.Step
            ? $"writes of {view.Node} have disappeared"
        : null;

    private static string PathOf(NodeLayout layout) => Path.Combine(layout.Root, "cluster.position");
}
