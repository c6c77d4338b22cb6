using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>
/// Describes this process's transactions for their outbox rows. A row is written before its transaction ends. So the
/// description names all resources that the program is set up to use, or has used with a message before. That saves
/// most updates at the commit.
/// </summary>
/// <param name="setup">The program's setup.</param>
/// <param name="others">The program's databases other than that of the outbox.</param>
internal sealed class OutboxActions(CcrSetup setup, MessageDatabase[] others)
{
    private readonly string[] _databases = [.. others.Select(one => one.AddressHash)];
    private volatile bool _usesLog = !setup.Services.IsEmpty || setup.Tenants is not null, _hasAdded;

    private string[] Databases => _hasAdded ? [OutboxAction.AddedDatabases, .. _databases] : _databases;

    public OutboxAction Of(TransactionContext context) => context switch
    {
        TransactionContext.Root root => Of(root.Action),
        TransactionContext.Subordinate { Branch: var branch } =>
            new(branch.Action, branch.Manager, [OutboxAction.InLog]) { IsJoined = true },
    };

    public OutboxAction Of(AtomicAction root)
    {
        lock (root.State.Lock)
        {
            root.AtManager.HasMessages = true;
            Note(root, root.Enlisted.Aside is { } decider ? root.Enlisted.All.Append(decider) : root.Enlisted.All);
        }

        string? log = root.AtManager.WhyNoLog is not null ? OutboxAction.NoLog : _usesLog ? OutboxAction.InLog : null;
        return new(root.Id, root.Manager, log is null ? Databases : [log, .. Databases]);
    }

    /// <summary>Remembers what a transaction has used beyond the setup.</summary>
    private void Note(AtomicAction root, IEnumerable<IApplicationBranch> branches)
    {
        if (root.AtManager.HasServers)
        {
            _usesLog = true;
        }

        if (branches.Any(one => !setup.Databases.ContainsKey(one.Database) && !setup.Recovery.IsTenant(one.Database)))
        {
            _hasAdded = true;
        }
    }
}
