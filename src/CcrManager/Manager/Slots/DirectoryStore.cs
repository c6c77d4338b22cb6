using Ccr.Client;
using Ccr.Protocol;
using Ccr.Transport;

namespace Ccr.CcrManager;

/// <summary>Slots as the directories of one root. A file lock is both the fence and the liveness signal.</summary>
internal sealed class DirectoryStore(EmbeddedCcrManagerOptions options) : ISlotStore
{
    public string Root { get; } = NodeFiles.WholePath(options.Root);

    public StoreInfo Info => new(options.Root, $"the directory {options.Root}")
    {
        Exhausted = $"All {options.SlotsMax} slots of '{Root}' are in use, {options.Application}-1 to "
            + $"{options.Application}-{options.SlotsMax}: stop a process of the application, or raise SlotsMax.",
    };

    public IEnumerable<string> Names =>
        Enumerable.Range(1, options.SlotsMax).Select(number => $"{options.Application}-{number}");

    public IEnumerable<string> Abandoned => Names.Where(
        node => Directory.Exists(LayoutOf(node).LogDirectory) && DirectorySlot.IsUnsettled(LayoutOf(node)));

    /// <summary>Returns no slots, because only an attempt to claim a slot shows whether it is locked.</summary>
    public Task<Dictionary<string, SlotStatus>> ListAsync(CancellationToken cancel)
    {
        PrepareRoot();
        return Task.FromResult<Dictionary<string, SlotStatus>>([]);
    }

    public Task<ISlot?> TryTakeAsync(string node, bool isOwn, CancellationToken cancel)
    {
        if (isOwn)
        {
            LayoutOf(node).Prepare();
        }

        DirectorySlot? slot = DirectorySlot.TryClaim(node, LayoutOf(node));
        bool isWanted = false;
        try
        {
            isWanted = slot is not null && (isOwn || DirectorySlot.IsUnsettled(slot.Layout));
            return Task.FromResult<ISlot?>(isWanted ? slot : null);
        }
        finally
        {
            (isWanted ? null : slot)?.Dispose();
        }
    }

    public ValueTask DisposeAsync() => default;

    private NodeLayout LayoutOf(string node) => new(Path.Combine(Root, node));

    private void PrepareRoot()
    {
        try
        {
            NodeFiles.MakePrivateFolder(Root);
            string probe = Path.Combine(Root, $".probe-{Environment.ProcessId}-{Environment.CurrentManagedThreadId}");
            File.WriteAllText(probe, "");
            File.Delete(probe);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"The root directory '{Root}' of the embedded managers cannot be written "
                + $"({Printable.Clause(failure.Message)}): set Root to another directory, or give this user write "
                + "permission.",
                failure);
        }
    }
}
