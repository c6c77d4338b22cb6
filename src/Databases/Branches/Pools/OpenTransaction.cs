using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>A transaction of this process, for as long as it holds a connection or waits for one.</summary>
/// <param name="owner">
/// The transaction's <see cref="AtomicAction"/>, or its <see cref="BranchContext"/> in a service.
/// </param>
internal sealed class OpenTransaction(object owner)
{
    private static readonly Dictionary<object, OpenTransaction> ByOwner = new(ReferenceEqualityComparer.Instance);

    private volatile Refusal? _deadlock;

    /// <summary>Guards all open transactions, pool queues and tickets. A wait can involve any of them.</summary>
    public static Lock Lock { get; } = new();

    public static IReadOnlyCollection<OpenTransaction> All => ByOwner.Values;

    /// <summary>
    /// The start time in UTC ticks. Replicas compare it to choose a victim, so a wrong clock changes only which
    /// transaction is the victim.
    /// </summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "Other processes compare this time.")]
    public long Began { get; } = RunAttempt.Current?.Began ?? DateTime.UtcNow.Ticks;

    /// <summary>The transaction's <see cref="AtomicAction"/> or <see cref="BranchContext"/>.</summary>
    public object Owner => owner;

    /// <summary>True for a service's branch of a caller's transaction.</summary>
    public bool IsOfService => owner is BranchContext;

    /// <summary>True if the transaction has called a service, where it probably holds a connection.</summary>
    public bool HasCalled => owner is AtomicAction { BeganWithServers: > 0 } or BranchContext { HasCalled: true };

    /// <summary>True if the transaction may hold locks and connections in other processes.</summary>
    public bool HasOtherParts => IsOfService || HasCalled;

    public List<PoolTicket> Tickets { get; } = new(2);

    /// <summary>The tickets of inner transactions, which must end before this one continues.</summary>
    public List<PoolTicket> InnerTickets => field ??= [];

    /// <summary>The state at the deadlock detector's last reading.</summary>
    public bool WaitsForLock { get; set; }

    /// <inheritdoc cref="WaitsForLock"/>
    public bool BlocksOthers { get; set; }

    /// <summary>Set if this is the victim of a deadlock.</summary>
    public Refusal? Deadlock => _deadlock;

    public string Name => $"{(owner as AtomicAction)?.Id ?? (owner as BranchContext)?.Action}";

    /// <summary>Cancelled when the transaction is rolled back.</summary>
    public CancellationToken RolledBack =>
        (owner as AtomicAction)?.State.Undone ?? (owner as BranchContext)?.Stopped ?? default;

    public Refusal RollbackReason => (owner as AtomicAction)?.RolledBackBecause
        ?? new Refusal(RefusalCode.NotBegun, $"{Name} was rolled back while it waited for a connection.");

    private static IEnumerable<XaBranch> Branches =>
        All.SelectMany(one => one.Tickets).Select(ticket => ticket.Branch).OfType<XaBranch>();

    public static OpenTransaction? Find(object owner) => ByOwner.GetValueOrDefault(owner);

    /// <summary>The names of the databases in which a transaction has a connection, or waits for one.</summary>
    public static HashSet<string> Databases()
    {
        lock (Lock)
        {
            return [.. All.SelectMany(one => one.Tickets).Select(ticket => ticket.Pool.Driver.Database)];
        }
    }

    /// <summary>
    /// True for the driver's connection of a branch, and for the copies of it that the application has borrowed. A
    /// session on another server can have the same number, but not the same socket.
    /// </summary>
    public static bool HasSession(DbConnection connection)
    {
        int backend = DriverTraits.BackendOf(connection);
        lock (Lock)
        {
            return Branches.Select(branch => branch.Connection.Inner).Any(inner => inner == connection
                || (HasNumber(inner, backend) && DriverTraits.SocketOf(inner) == DriverTraits.SocketOf(connection)));
        }
    }

    /// <summary>The databases in which a branch has a session with this number.</summary>
    public static XaDatabase[] DatabasesWithSession(int backend)
    {
        lock (Lock)
        {
            return [.. Branches.Where(one => HasNumber(one.Connection.Inner, backend)).Select(one => one.Where)];
        }
    }

    public static OpenTransaction Of(object owner)
    {
        WaitMonitor.Start();
        return Find(owner) ?? (ByOwner[owner] = new OpenTransaction(owner));
    }

    /// <summary>Names one of the transaction's databases, for messages that other applications show.</summary>
    public string PlaceIn(string database) =>
        $"{database} at {((owner as AtomicAction)?.Manager ?? (owner as BranchContext)?.Manager)?.Node}";

    public void Remove(PoolTicket ticket)
    {
        if (Tickets.Remove(ticket) && Tickets.Count == 0)
        {
            ByOwner.Remove(owner);
        }
    }

    /// <summary>Makes the transaction rollback-only. Returns false if its commit has begun.</summary>
    public bool TryMakeVictim(Refusal why)
    {
        if (owner is BranchContext branch)
        {
            _deadlock = why; // first: Refuse cancels the statement, whose error needs the reason
            _deadlock = branch.Refuse(why) ? why : null;
        }
        else if (owner is AtomicAction action && action.State.TryMarkRollbackOnly(why))
        {
            (action.IsVictim, _deadlock) = (true, why);
        }

        return _deadlock is not null;
    }

    public LineLog? Lines => owner switch
    {
        AtomicAction action => action.Client.Lines,
        BranchContext branch => branch.ServerOptions.Lines,
        _ => null,
    };

    public void Log(string line) => Lines?.Warn(line);

    /// <summary>
    /// Like <see cref="Log"/>, but also a service logs the line as a warning. A service logs other lines as
    /// information.
    /// </summary>
    public void Warn(string line) => ((owner as BranchContext)?.ServerOptions.Warnings ?? Lines)?.Warn(line);

    private static bool HasNumber(DbConnection connection, int backend) =>
        backend != 0 && DriverTraits.BackendOf(connection) == backend;
}
