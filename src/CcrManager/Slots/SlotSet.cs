using System.Globalization;
using Ccr.Client;
using Ccr.Transport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Ccr.CcrManager;

/// <summary>The slots of one root: their names, their folders, and the options of a manager that runs in one.</summary>
internal sealed class SlotSet(EmbeddedCcrManagerOptions options, IConfiguration? configuration) : ISlotStore
{
    private readonly string _root = NodeFiles.WholePath(options.Root);

    /// <summary>All that there may be, lowest first.</summary>
    public IEnumerable<string> Nodes => Enumerable.Range(1, options.SlotsMax)
        .Select(number => options.Application + "-" + number.ToString(CultureInfo.InvariantCulture));

    /// <inheritdoc/>
    public IEnumerable<string> Abandoned =>
        Nodes.Where(node => Directory.Exists(LayoutOf(node).LogDirectory) && Slot.IsUnsettled(LayoutOf(node)));

    /// <summary>The folder of a slot.</summary>
    public NodeLayout LayoutOf(string node) => new(Path.Combine(_root, node));

    /// <summary>Takes the first free slot that comes behind another one, making its folder if need be.</summary>
    /// <inheritdoc/>
    public Task<ISlot> ClaimAsync(string? behind, CancellationToken cancel)
    {
        PrepareRoot();
        IEnumerable<string> rest = behind is null ? Nodes : Nodes.SkipWhile(node => node != behind).Skip(1);
        foreach (string node in rest)
        {
            NodeLayout layout = LayoutOf(node);
            layout.Prepare();
            if (Slot.TryClaim(node, layout) is { } slot)
            {
                return Task.FromResult<ISlot>(slot);
            }
        }

        throw new IOException(
            $"All {options.SlotsMax} slots of '{_root}' are in use, {options.Application}-1 to "
            + $"{options.Application}-{options.SlotsMax}: stop a process of the application, or raise SlotsMax.");
    }

    /// <summary>The slot's lock alone decides who gets it.</summary>
    /// <inheritdoc/>
    public Task<ISlot?> TryTakeOverAsync(string node, CancellationToken cancel)
    {
        Slot? slot = Slot.TryClaim(node, LayoutOf(node));
        bool isWanted = false;
        try
        {
            isWanted = slot is not null && Slot.IsUnsettled(slot.Layout);
            return Task.FromResult<ISlot?>(isWanted ? slot : null);
        }
        finally
        {
            (isWanted ? null : slot)?.Dispose();
        }
    }

    /// <summary>The options of a manager in a slot of any store, checked.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="isAdopted">True: beside this process' own manager, so at an address of its own.</param>
    /// <param name="network">Null where the program is no service, and calls none.</param>
    /// <exception cref="OptionsValidationException">They cannot be; the message says what to do.</exception>
    public CcrManagerOptions OptionsOf(ISlot slot, bool isAdopted, Replicas.ReplicaNetwork? network = null)
    {
        CcrManagerOptions made = new();
        configuration?.GetSection(CcrManagerOptions.Section).Bind(made);
        options.ConfigureManager?.Invoke(made);
        made.Node = slot.Node;
        made.Data = slot.Layout.Root;
        made.Peers.Remove(slot.Node); // one list of peers serves all processes of the application
        made.Trace &= slot is not ISharedSlot { HasSocket: false };
        network?.Configure(made, isAdopted);
        made.IsEmbedded = true;
        made.Listen = !isAdopted ? made.Listen
            : network?.Certificate is null ? "127.0.0.1:0"
            : made.Listen[..(made.Listen.LastIndexOf(':') + 1)] + "0";
        ValidateOptionsResult result = new CcrManagerOptionsValidator().Validate(null, made);
        return result.Succeeded ? made : throw new OptionsValidationException(
            CcrManagerOptions.Section, typeof(CcrManagerOptions), result.Failures);
    }

    private void PrepareRoot()
    {
        try
        {
            NodeFiles.MakePrivateFolder(_root);
            string probe = Path.Combine(_root, $".probe-{Environment.ProcessId}-{Environment.CurrentManagedThreadId}");
            File.WriteAllText(probe, "");
            File.Delete(probe);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"The root directory '{_root}' of the embedded managers cannot be written "
                + $"({failure.Message.TrimEnd('.')}): set Root to another directory, or give this user write "
                + "permission.",
                failure);
        }
    }
}
