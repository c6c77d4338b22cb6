using System.CommandLine;
using Ccr.Ccrctl.Nodes;
using Ccr.Ccrctl.Store;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr.Ccrctl.Commands;

/// <summary>The manager that a command about one transaction is for: a local one, or a slot of a log store.</summary>
internal sealed class ManagerChoice : IAsyncDisposable
{
    private OperatorClient? _local;
    private ReadOnlyDatabase? _store;

    /// <summary>Null for a store.</summary>
    public OperatorClient? Local => _local;

    /// <summary>The slots that remain to choose from.</summary>
    public List<StoredSlot> Slots { get; private set; } = [];

    public NodeName Node => _local?.Identity.Node ?? Slot.Identity.Node;

    private SlotRow Slot => Slots is [var only] ? only.Row : throw new CommandFailedException(
        ExitCodes.Usage,
        $"Several slots have a part in it: {string.Join(", ", Slots.Select(one => one.Row.Node))}. Run the command "
        + "for each, with --slot.");

    /// <summary>Released commands ignore the store's variable, so it counts only without a local manager.</summary>
    public static async Task<ManagerChoice> OfAsync(
        CommandContext context, StoreOptions options, ParseResult parse, CancellationToken cancel)
    {
        ManagerChoice choice = new();
        StoreRequest? request = options.Of(parse);
        try
        {
            if (request is null or { IsFromVariable: true, Slot: null })
            {
                choice._local = await context.ConnectAsync(parse, cancel);
                if (request is not null)
                {
                    context.Terminal.Error.WriteLine(
                        $"ccrctl: warning: this goes to the local manager {choice.Node}, and not to the store in "
                        + "CCR_STORE, whose IDs may be the same. Choose with --store or --data.");
                }

                return choice;
            }
        }
        catch (CommandFailedException) when (request is not null)
        {
            // The store is next.
        }

        choice._store = await request.ConnectAsync(cancel);
        try
        {
            choice.Slots = await StoreReader.SlotsAsync(choice._store, request.Slot, cancel);
            return choice;
        }
        catch
        {
            await choice.DisposeAsync();
            throw;
        }
    }

    /// <summary>Reads an ID, and keeps the slots that have a record of that transaction.</summary>
    public AtomicActionId ChooseFor(string id)
    {
        if (_local is not null)
        {
            return CommandContext.ActionOf(id, Node);
        }

        AtomicActionId action = Slots is [{ Row.IsUsable: true }] ? CommandContext.ActionOf(id, Node)
            : AtomicActionId.TryParse(id, out AtomicActionId? whole) ? whole
            : throw new CommandFailedException(
                ExitCodes.Usage, $"'{id}' is not a transaction ID: write it as list does, for example shop-r1:3.42.");
        List<StoredSlot> all = Slots;
        Slots = all.FindAll(slot => slot.Unfinished.Any(one => one.Action.Equals(action)));
        return Slots.Count > 0 ? action : throw new CommandFailedException(
            Math.Max(ExitCodes.Refused, StoredSlot.ExitCodeOf(all)),
            string.Join(' ', [$"No log in the store has a record of {action}.", .. StoredSlot.NotesOf(all)]));
    }

    /// <summary>Keeps the slot whose log has named a branch, or else a taken one that has its database.</summary>
    public void ChooseFor(string database, string branch)
    {
        if (_local is null)
        {
            List<StoredSlot> taken = Slots.FindAll(slot => slot.Row is { IsUsable: true, Status: SlotRow.Taken });
            Slots =
            [
                Slots.Find(slot => slot.Row is { IsUsable: true, Status: not SlotRow.Free }
                        && StoreBranches.EpochOf(StoreBranches.Named(branch), slot.Row.Log) is not null)
                    ?? taken.Find(slot => slot.Row.Resources.ContainsKey(database)) ?? taken.FirstOrDefault()
                    ?? throw new CommandFailedException(
                        ExitCodes.Unreachable, "No replica is running. Start one, and try again."),
            ];
        }
    }

    /// <summary>Returns the manager's sentence.</summary>
    public Task<string> OrderAsync(Func<long, SessionMessage> order, CancellationToken cancel) =>
        _local?.OrderAsync(order, cancel) ?? new StoreOrders(_store!, Slot).SendAsync(order, cancel);

    public ValueTask DisposeAsync() => _local?.DisposeAsync() ?? _store?.DisposeAsync() ?? default;
}
