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

    /// <summary>Connects to the target that <see cref="Targets"/> chooses.</summary>
    public static async Task<ManagerChoice> OfAsync(
        CommandContext context, StoreOptions options, ParseResult parse, CancellationToken cancel)
    {
        ManagerChoice choice = new();
        if (options.Of(parse) is not { } request)
        {
            choice._local = await context.ConnectAsync(parse, cancel);
            return choice;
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
            string.Join(' ', [
                $"No log in the store has a record of {action}. If a database decides it, see 'ccrctl orphans'.",
                "For a transaction of a node, pass --data DIR.",
                .. StoredSlot.NotesOf(all),
            ]));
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

    /// <summary>The local manager's records of a transaction. Null for a store, or if this user may not look.</summary>
    public async Task<IReadOnlyList<ActionStatus>?> LookAsync(AtomicActionId action, CancellationToken cancel)
    {
        try
        {
            return _local is null ? null : (await _local.ActionsAsync(action, false, 1000, cancel)).Items;
        }
        catch (CommandFailedException refused) when (refused.ExitCode == ExitCodes.Refused)
        {
            return null;
        }
    }

    /// <summary>False if no record shows that the transaction waits for a superior's decision here.</summary>
    public async Task<bool> MayBeInDoubtAsync(AtomicActionId action, CancellationToken cancel) => _local is null
        ? Slots.SelectMany(slot => slot.Unfinished).Any(one => one.Action.Equals(action) && one.Superior is not null)
        : (await LookAsync(action, cancel))?.Any(one => one is { Superior: not null, Outcome: Outcome.InDoubt })
            ?? true;

    /// <summary>True if a participant has returned with a branch whose damage was forgotten (SEM-4).</summary>
    public async Task<bool> HasReturnedAsync(AtomicActionId action, CancellationToken cancel) => _local is null
        ? Slots.SelectMany(slot => slot.Unfinished)
            .Any(one => one.Action.Equals(action) && one is { Damages.Count: > 0, Branches.Count: > 0 })
        : (await LookAsync(action, cancel))
            ?.Any(one => one is { State: WirePhrases.DamagedState, Branches.Count: > 0 }) == true;

    /// <summary>Returns the manager's sentence.</summary>
    public Task<string> OrderAsync(Func<long, SessionMessage> order, CancellationToken cancel) =>
        _local?.OrderAsync(order, cancel) ?? new StoreOrders(_store!, Slot).SendAsync(order, cancel);

    public ValueTask DisposeAsync() => _local?.DisposeAsync() ?? _store?.DisposeAsync() ?? default;
}
