using System.Text;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// A scope in which stock drivers work: the databases that were named, and one branch of the action for each, which the
/// drivers prepare and end. Npgsql names its branches "GUID/PID"; the GUID is the action's. Where one of the databases
/// decides, the manager hears only of what did not commit (ADR 0012).
/// </summary>
internal sealed class AssistedWork
{
    private readonly CcrTransactions _owner;
    private readonly Transaction _transaction;
    private readonly byte _decider;
    private readonly List<XaDatabase> _named = [];
    private bool _isDecidedHere;

    public AssistedWork(CcrTransactions owner, ScopeAction scope, IReadOnlyList<XaDatabase> databases)
    {
        _owner = owner;
        _transaction = scope.Transaction;
        Action = scope.Action;
        End = new AssistedEnd(Action);
        FirstPhase = new PhaseOne(owner, this, _transaction);
        Databases = null!;
        Add(databases);
        _decider = DeciderNow();
        Name = AssistedName.For(Action.Manager, Action.Id, _decider);
    }

    /// <summary>The GUID in the names of its branches.</summary>
    public Guid Name { get; }

    public AtomicAction Action { get; }

    public AssistedEnd End { get; }

    public PhaseOne FirstPhase { get; }

    /// <summary>Those that were named, together.</summary>
    public AssistedDatabases Databases { get; private set; }

    /// <summary>One at each database that was named.</summary>
    public IEnumerable<ApplicationBranch> Branches => _named.Select(database => BranchAt(database.Name));

    /// <summary>
    /// True when one of the databases decides. An action that others joined during the first phase needs the manager.
    /// </summary>
    public bool IsDecidedHere => _isDecidedHere && End.IsWithoutManager;

    /// <summary>Adds databases, each once.</summary>
    public void Add(IReadOnlyList<XaDatabase> databases)
    {
        _named.AddRange(databases.Except(_named));
        Databases = _owner.Together(_named);
    }

    /// <summary>A driver's error does not name its database, so the health check asks each one.</summary>
    public void NoteError(Exception error) =>
        _named.ForEach(one => one.Sessions.HasFailedToPrepare |= one.Dialect.MayForbidPrepare(error));

    /// <summary>The first phase begins: the manager hears of the branches, unless a database will decide.</summary>
    /// <exception cref="CcrRefusedException">The action is rolled back already.</exception>
    public void Begin()
    {
        _isDecidedHere = _decider != 0 && EnlistedDrivers.CanCount && DeciderNow() == _decider
            && End.MayDoWithoutManager(Databases.Name, _named.TrueForAll(one => one.IsRecoveredFor(Action)));
        if (!_isDecidedHere)
        {
            Enlist();
        }
    }

    /// <summary>The manager hears of the branches, once.</summary>
    /// <exception cref="CcrRefusedException">The action is rolled back already.</exception>
    public void Enlist() => End.Enlist(Branches);

    public ApplicationBranch BranchAt(string database, BranchNote note = default) => new(
        database,
        new BranchId(AeTitle.Of(Action.Manager.Node), Suffix.OfOctets(Encoding.UTF8.GetBytes(database))),
        note.ToString());

    /// <summary>The drivers that take part; null when this runtime does not say.</summary>
    public DriverCount? DriversNow() => EnlistedDrivers.Count(_transaction);

    /// <summary>Lets the drivers have their next phase side by side; false: the runtime calls them in turn.</summary>
    /// <param name="then">Runs after that phase.</param>
    public bool TrySideBySide(Action? then = null)
    {
        try
        {
            return _owner.Options.DriversSideBySide && !Databases.IsCrowded && Action.Enlisted.All.Count == 0
                && EnlistedDrivers.TrySeats(_transaction, seats => DriverPhase.Take(seats, then));
        }
        catch (ObjectDisposedException)
        {
            return false; // another thread has just rolled it back
        }
    }

    /// <summary>Asks what is prepared under the scope's name.</summary>
    public AssistedVote Ask(bool isDecidedHere)
    {
        FirstPhase.IsOver();
        foreach (XaDatabase database in _named)
        {
            Blocking.Run(database.Marks?.EnsureAsync(database, Action.Manager).AsTask() ?? Task.CompletedTask);
        }

        AssistedVote vote = new(Name, DriversNow()?.Npgsql, isDecidedHere);
        Databases.Ask(vote);
        if (vote.Why is null && vote.Found.Values.Sum(numbers => numbers.Count) == 1)
        {
            _owner.WarnOfSingle(vote.Found.First(f => f.Value.Count > 0).Key);
        }

        return vote;
    }

    /// <summary>True if no branch is prepared any more. Drivers do not report a failed second phase.</summary>
    public async Task<bool> IsFinishedAsync()
    {
        string prefix = Name.ToString();
        bool[] areGone = await Task.WhenAll(_named.Select(database => PreparedCheck.IsGoneAsync(
            database, found => found.NativeName.StartsWith(prefix, StringComparison.Ordinal)))).ConfigureAwait(false);
        return !areGone.Contains(false);
    }

    /// <summary>Nobody decided: the manager looks for what may be prepared.</summary>
    public async Task RollbackAsync()
    {
        try
        {
            if (_isDecidedHere)
            {
                Enlist();
            }

            await End.RollbackAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _owner.Log($"{Action.Id} is rolled back; what is prepared is left to the manager's scans. {e.Message}");
        }
    }

    private byte DeciderNow()
    {
        if (Databases.Decider is not { } decider)
        {
            return 0;
        }

        if (decider.Decider.TakeWhyNot() is { } why)
        {
            _owner.Log(why);
        }

        return decider.Decider.Id is > 0 and ulong id ? AssistedName.ShortOf(id) : (byte)0;
    }
}
