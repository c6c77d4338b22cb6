using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client.Watching;

/// <summary>Joins what all nodes know about some open transactions, for ccrctl and for the console.</summary>
internal sealed class OpenTransactions
{
    private const int NodesAtOnce = 16;

    private readonly Dictionary<AtomicActionId, OpenTransaction> _found = [];
    private readonly SortedSet<string> _notes = new(StringComparer.Ordinal);

    /// <summary>What could not be read.</summary>
    public IReadOnlyCollection<string> Notes => _notes;

    /// <summary>Asks the first node, and then each node that an answer names.</summary>
    /// <param name="first">The node that has listed the transactions.</param>
    /// <param name="actions">The transactions.</param>
    /// <param name="ask">Sends <see cref="AskOpen"/> to the first node's manager.</param>
    public static async Task<OpenTransactions> ReadAsync(
        NodeName first, IEnumerable<AtomicActionId> actions, Func<NodeName, AtomicActionId[], Task<OpenView>> ask)
    {
        OpenTransactions all = new();
        foreach (AtomicActionId[] some in actions.Distinct().Chunk(OpenView.ActionsMax))
        {
            await all.AddAsync(first, some, ask).ConfigureAwait(false);
        }

        return all;
    }

    /// <summary>Null if the transaction is no longer open.</summary>
    public OpenTransaction? Find(AtomicActionId action) => _found.GetValueOrDefault(action);

    private async Task AddAsync(
        NodeName first, AtomicActionId[] actions, Func<NodeName, AtomicActionId[], Task<OpenView>> ask)
    {
        HashSet<NodeName> seen = [first];
        List<NodeName> waiting = [first];
        while (waiting.Count > 0)
        {
            NodeName[] asked = [.. waiting.Take(NodesAtOnce)];
            waiting.RemoveRange(0, asked.Length);
            foreach (OpenView view in await Task.WhenAll(asked.Select(one => ask(one, actions))).ConfigureAwait(false))
            {
                Add(view);
                waiting.AddRange(view.Parts.SelectMany(part => part.Nodes.Append(part.Action.Owner.Node))
                    .Where(node => !node.IsNone && seen.Add(node)));
            }
        }
    }

    private void Add(OpenView view)
    {
        _notes.UnionWith(view.Notes);
        foreach (OpenPart part in view.Parts)
        {
            OpenTransaction one = Find(part.Action) ?? (_found[part.Action] = new OpenTransaction());
            one.Program ??= part.Program;
            one.Servers.UnionWith(part.Servers);
            one.MoreServers += part.MoreServers;
        }

        foreach (LockUse use in view.Uses)
        {
            Find(use.Action)?.Uses.Add(use);
        }
    }
}

/// <summary>An open transaction, with its parts at all nodes that have answered.</summary>
internal sealed class OpenTransaction
{
    /// <summary>Null if the root has not answered, or the program has disconnected.</summary>
    public ProgramStatus? Program { get; set; }

    public SortedSet<string> Servers { get; } = new(StringComparer.Ordinal);

    /// <summary>How many Servers are left out.</summary>
    public long MoreServers { get; set; }

    public List<LockUse> Uses { get; } = [];

    /// <summary>The locks that others want come first.</summary>
    public IEnumerable<(string Server, HeldLock Lock)> Locks => Uses
        .SelectMany(use => use.Held.Select(held => (use.Server, Lock: held)))
        .OrderByDescending(one => one.Lock.Failed).ThenByDescending(one => one.Lock.Waiters.Count);

    /// <summary>It includes the locks that are left out.</summary>
    public long LockCount => Uses.Sum(use => use.Count);

    /// <summary>The locks of others for which it waits.</summary>
    public IEnumerable<(string Server, HeldLock Lock)> Awaited =>
        Uses.SelectMany(use => use.Awaited.Select(awaited => (use.Server, awaited)));
}
