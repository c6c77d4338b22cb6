using Ccr.AtomicActionLog;
using Ccr.Client;

namespace Ccr.CcrManager;

/// <summary>
/// One slot of a root directory that this process has claimed: the directory of a node whose manager may run here. The
/// claim is a lock of the operating system, so it always ends with the process (SEM-17).
/// </summary>
internal sealed class DirectorySlot : ISlot
{
    private readonly IDisposable _claim;

    private DirectorySlot(string node, NodeLayout layout, IDisposable claim)
    {
        Node = node;
        Layout = layout;
        _claim = claim;
    }

    /// <summary>The node's name, "shop-1".</summary>
    public string Node { get; }

    /// <summary>The node's directory.</summary>
    public NodeLayout Layout { get; }

    /// <inheritdoc/>
    public bool HasUncheckedLog => LogInspector.HasBegun(Layout.LogDirectory);

    /// <summary>Claims a slot whose directory exists. Returns null if the slot is already claimed.</summary>
    public static DirectorySlot? TryClaim(string node, NodeLayout layout)
    {
        try
        {
            // The same claim as that of ccr-manager, so that a slot's directory is never run by both.
            return new DirectorySlot(node, layout, layout.Claim("manager"));
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>
    /// True if a manager has to run in this slot to finish something: the slot has a log that was not marked as settled
    /// since its last clean stop. The check is cheap. It is correct whenever nobody runs the slot, because each start
    /// of a manager changes the log's mark before it prepares anything.
    /// </summary>
    public static bool IsUnsettled(NodeLayout layout)
    {
        if (!LogInspector.HasBegun(layout.LogDirectory))
        {
            return false;
        }

        string? mark = LogInspector.CleanStop(layout.LogDirectory);
        return mark is null || NodeLayout.ReadAddress(SettledFile(layout)) != mark;
    }

    /// <summary>
    /// Records that the log has no unfinished work. Call it after the log's clean stop, with the claim still held.
    /// </summary>
    public void MarkSettled()
    {
        if (LogInspector.CleanStop(Layout.LogDirectory) is { } mark)
        {
            NodeLayout.WriteAddress(SettledFile(Layout), mark);
        }
    }

    /// <inheritdoc/>
    public ManagerParts PartsOf(ManagerParts usual) => usual;

    /// <inheritdoc/>
    public void BeginClose()
    {
    }

    /// <inheritdoc/>
    public void Dispose() => _claim.Dispose();

    private static string SettledFile(NodeLayout layout) => Path.Combine(layout.Root, "settled");
}
