using System.Collections.Concurrent;
using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Common.Utilities;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Ccr.Runtime.SystemTransactions.Enlistment;
using Microsoft.Extensions.Logging;
using DataIsolation = System.Data.IsolationLevel;

namespace Ccr.SystemTransactions;

/// <summary>
/// Lets a TransactionScope span several databases, without MSDTC. In managed mode, <see cref="OpenAsync"/> returns
/// connections that Ccr prepares and commits. In assisted mode, after <see cref="Assist"/>, the driver does that, and
/// Ccr adds the decision and the recovery.
/// </summary>
public sealed class CcrTransactions : IAsyncDisposable
{
    private readonly Dictionary<string, XaDatabase> _databases = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<Transaction, Lazy<Task<ScopeAction>>> _scopes = new();
    private readonly ConcurrentDictionary<string, AssistedDatabases> _assisted = new(StringComparer.Ordinal);
    private int _warned;

    /// <summary>Creates the instance for the scopes of a process.</summary>
    /// <param name="client">The connection to the manager. Dispose of it after the last scope.</param>
    /// <param name="databases">
    /// The databases. Their sources must not enlist automatically (Npgsql: Enlist=false).
    /// </param>
    /// <param name="options">Logging and timeouts.</param>
    /// <exception cref="ArgumentException">A source enlists automatically, or a name is used twice.</exception>
    public CcrTransactions(
        CcrClient client, IEnumerable<XaDatabase> databases, CcrTransactionsOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(databases);
        Client = client;
        Options = options ?? new CcrTransactionsOptions();
        Lines = new LineLog(new DelegateLogger(Options.Log, Options.LoggerFactory?.CreateLogger("Ccr.Transactions")));
        foreach (XaDatabase database in databases)
        {
            SourceCheck.DoesNotEnlist(database);
            SourceCheck.WarnOfOtherDriver(database, Lines);
            database.Related = _databases.Values;
            if (!_databases.TryAdd(database.Name, database))
            {
                throw new ArgumentException($"The database '{database.Name}' is named twice.", nameof(databases));
            }
        }

        StockScopes = new StockScopes(this);
        if (Options.HasApplicationCode)
        {
            PrivateMembers.RequireForWatchers();
            SuppressedScopes.Watch();
        }

        PrivateMembers.Report(Lines);
        AmbientScopes.Add(this);
    }

    /// <summary>Raised on a pool thread when a scope has ended with heuristic damage.</summary>
    public event EventHandler<CcrDamagedEventArgs>? Damaged;

    internal CcrClient Client { get; }

    internal CcrTransactionsOptions Options { get; }

    internal LineLog Lines { get; }

    internal StockScopes StockScopes { get; }

    /// <summary>Finds a tenant by the name of its database on the server.</summary>
    internal Func<string, XaDatabase?>? FindTenant { get; set; }

    /// <summary>True if a test has declared that drivers may commit in two phases without Ccr.</summary>
    internal bool AcceptsUnrecovered => Databases.Any(static one => one.Risks.HasCommitsWithoutRecovery);

    /// <summary>Held by the victim of a deadlock that RunAsync is retrying.</summary>
    internal SemaphoreSlim VictimRetry { get; } = new(1, 1);

    internal RoleBranches RoleBranches { get; } = new();

    internal AssistedQueue AssistedQueue { get; } = new();

    /// <summary>
    /// Managed mode: returns a connection that is a branch of <c>Transaction.Current</c>. Every call for the
    /// same database and transaction returns the same connection. Closing it has no effect.
    /// </summary>
    /// <param name="database">Its name.</param>
    /// <param name="mode">Read-only branches are never prepared.</param>
    /// <param name="cancellation">Cancels the wait for a connection.</param>
    /// <exception cref="InvalidOperationException">There is no transaction, or another coordinator owns it.</exception>
    /// <exception cref="TransactionAbortedException">The transaction has ended.</exception>
    /// <exception cref="CcrManagerLostException">The manager is unreachable. Nothing was enlisted.</exception>
    public ValueTask<XaConnection> OpenAsync(
        string database, BranchMode mode = BranchMode.ReadWrite, CancellationToken cancellation = default) =>
        OpenInScopeAsync(Of(database), mode, cancellation);

    /// <summary>The synchronous form of <see cref="OpenAsync"/>.</summary>
    /// <exception cref="InvalidOperationException">There is no transaction, or another coordinator owns it.</exception>
    /// <exception cref="TransactionAbortedException">The transaction has ended.</exception>
    /// <exception cref="CcrManagerLostException">The manager is unreachable. Nothing was enlisted.</exception>
    public XaConnection Open(string database, BranchMode mode = BranchMode.ReadWrite) =>
        Blocking.Run(OpenAsync(database, mode));

    /// <summary>
    /// Assisted mode: declares the databases that drivers will enlist in <c>Transaction.Current</c>. Call it
    /// directly after creating the TransactionScope, before opening a connection.
    /// </summary>
    /// <param name="databases">All their names. A transaction that uses another database is rolled back.</param>
    /// <exception cref="InvalidOperationException">
    /// There is no transaction, or a driver or a durable resource has already enlisted.
    /// </exception>
    /// <exception cref="CcrManagerLostException">The manager is unreachable. Nothing was enlisted.</exception>
    public void Assist(params IReadOnlyList<string> databases) => Blocking.Run(AssistedAsync(databases, default));

    /// <summary>The asynchronous form of <see cref="Assist"/>.</summary>
    /// <exception cref="InvalidOperationException">
    /// There is no transaction, or a driver or a durable resource has already enlisted.
    /// </exception>
    /// <exception cref="CcrManagerLostException">The manager is unreachable. Nothing was enlisted.</exception>
    public async ValueTask AssistAsync(IReadOnlyList<string> databases, CancellationToken cancellation = default) =>
        await AssistedAsync(databases, cancellation).ConfigureAwait(false);

    /// <summary>Closes the connections that verify prepared branches. All scopes must have ended.</summary>
    public ValueTask DisposeAsync()
    {
        AmbientScopes.Remove(this);
        foreach (AssistedDatabases databases in _assisted.Values)
        {
            databases.Dispose();
        }

        foreach (XaDatabase database in Databases)
        {
            database.Pool.Driver.CloseUnpooled();
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>All databases.</summary>
    internal IReadOnlyCollection<XaDatabase> Databases => _databases.Values;

    /// <summary>Also takes a database that the constructor did not get.</summary>
    internal ValueTask<XaConnection> OpenInScopeAsync(XaDatabase known, BranchMode mode, CancellationToken cancellation)
    {
        WorkPlace place = TransactionContext.Locate();
        Transaction transaction = place.Scope ?? throw new InvalidOperationException(
            place is WorkPlace.InRequest ? ErrorMessages.NoScopeInHandler
            : EscapedWrites.Fence is { HasFailed: true } ? ErrorMessages.AttemptOver
            : ErrorMessages.NoScope);
        return OpenAsync(transaction, known, mode == BranchMode.ReadWrite
            ? XaOpenOptions.Default
            : new XaOpenOptions { Mode = mode }, cancellation);
    }

    internal void Log(string line) => Lines.Warn(line);

    internal AssistedDatabases Together(IReadOnlyList<XaDatabase> databases) => _assisted.GetOrAdd(
        AssistedDatabases.NameOf(databases), _ => new AssistedDatabases(databases, Options.Time, Lines));

    internal void Ended(ScopeAction scope) => _scopes.TryRemove(scope.Transaction, out _);

    /// <summary>The action of a transaction in which something was opened or assisted.</summary>
    internal Task<ScopeAction> FindAsync(Transaction transaction) => _scopes[transaction].Value;

    /// <summary>True when something was opened or assisted in that transaction.</summary>
    internal bool Has(Transaction transaction) => _scopes.ContainsKey(transaction);

    /// <summary>The action of a transaction, opened when it is not yet.</summary>
    internal async ValueTask<AtomicAction> ActionAsync(Transaction transaction) =>
        (await ScopeAsync(transaction, CancellationToken.None).ConfigureAwait(false)).Action;

    /// <summary>The action of a transaction, or null if it has none yet.</summary>
    internal AtomicAction? FindAction(Transaction transaction) => FindScope(transaction)?.Action;

    internal ScopeAction? FindScope(Transaction transaction) =>
        _scopes.GetValueOrDefault(transaction) is { IsValueCreated: true, Value.IsCompletedSuccessfully: true } scope
            ? Blocking.Run(new ValueTask<ScopeAction>(scope.Value))
            : null;

    /// <summary>Opens the action of a new transaction of RunAsync. It enlists when the work first uses Ccr.</summary>
    internal async ValueTask<ScopeAction> BeginAwaitedAsync(
        Transaction transaction, DataIsolation level, CancellationToken cancellation)
    {
        ScopeAction scope = await BegunAsync(transaction, isRun: true, cancellation).ConfigureAwait(false);
        (scope.Action.Isolation, scope.Action.IsOfScope) = (level, false);
        return scope;
    }

    internal void Report(AtomicAction action, CcrOutcome outcome)
    {
        Lines.Write(LogLevel.Error, outcome.DescribeDamage(action));
        try
        {
            Damaged?.Invoke(this, new CcrDamagedEventArgs(action.Id, outcome.IsCommitted, outcome.Damages));
        }
        catch (Exception e)
        {
            Log($"A handler of {nameof(Damaged)} failed. {e.Message}");
        }
    }

    internal void WarnOfSingle(string database)
    {
        if (Interlocked.Exchange(ref _warned, 1) == 0)
        {
            Log(ErrorMessages.Single(database));
        }
    }

    private async ValueTask<XaConnection> OpenAsync(
        Transaction transaction, XaDatabase database, XaOpenOptions options, CancellationToken cancellation)
    {
        ScopeAction scope = await ScopeAsync(transaction, cancellation).ConfigureAwait(false);
        return await scope.OpenAsync(database, options, cancellation).ConfigureAwait(false);
    }

    private async ValueTask<ScopeAction> AssistedAsync(IReadOnlyList<string> databases, CancellationToken cancellation)
    {
        if (databases.Count == 0)
        {
            throw new ArgumentException("Name the databases that the scope may use.", nameof(databases));
        }

        WorkPlace place = TransactionContext.Locate();
        Transaction transaction = place is WorkPlace.InRequest
            ? throw new InvalidOperationException(ErrorMessages.AssistInHandler)
            : place.Scope ?? throw new InvalidOperationException(ErrorMessages.NoScope);
        XaDatabase[] known = [.. databases.Select(Of)];
        Array.ForEach(known, SourceCheck.IsAssistable);
        PrivateMembers.RequireForAssistedMode();
        ScopeAction scope = await ScopeAsync(transaction, cancellation, isAssisted: true).ConfigureAwait(false);
        scope.Action.ExcludeOnePhase(new(
            known[0].Name, "In assisted mode the driver names the branch. Open it through Ccr, without Assist."));
        if (scope.Action.AtManager.Standalone is not null)
        {
            scope.Action.AtManager.RequireLog();
        }

        foreach (XaDatabase database in known)
        {
            await (database.Host?.BeforeUseAsync(database.Name, scope.Action, cancellation) ?? Task.CompletedTask)
                .ConfigureAwait(false);
            if (database.Registration is { } registration)
            {
                await registration.EnsureAsync(Client, cancellation).ConfigureAwait(false);
            }
        }

        Decider? decider = Together([.. known.Distinct()]).Decider?.Decider;
        await (decider?.WaitAsync(scope.Action, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        if (decider is not { KnownId: not 0 })
        {
            scope.Action.AtManager.RequireLog();
        }

        await AssistedQueue.EnterAsync(scope, known, cancellation).ConfigureAwait(false);
        lock (scope)
        {
            scope.Assist(known);
        }

        return scope;
    }

    /// <summary>The action of a transaction; whoever comes first opens it and enlists.</summary>
    private async ValueTask<ScopeAction> ScopeAsync(
        Transaction transaction, CancellationToken cancellation, bool isAssisted = false)
    {
        ScopeAction scope = await BegunAsync(transaction, isRun: false, cancellation, isAssisted).ConfigureAwait(false);
        scope.Enlist();
        return scope;
    }

    private async ValueTask<ScopeAction> BegunAsync(
        Transaction transaction, bool isRun, CancellationToken cancellation, bool isAssisted = false)
    {
        PrivateMembers.RequireForScopes();
        if (transaction is SubordinateTransaction)
        {
            throw new InvalidOperationException(ErrorMessages.Subordinate);
        }

        if (ScopeStatus.Of(transaction.TransactionInformation) != TransactionStatus.Active)
        {
            throw new TransactionAbortedException(ErrorMessages.Over, AbruptEnd.WhyAborted(transaction));
        }

        Lazy<Task<ScopeAction>> scope = _scopes.GetValueOrDefault(transaction) ?? Add(transaction, isRun, isAssisted);
        return await scope.Value.WaitAsync(cancellation).ConfigureAwait(false);
    }

    private Lazy<Task<ScopeAction>> Add(Transaction transaction, bool isRun, bool isAssisted)
    {
        if (TransactionContext.Locate() is WorkPlace.Entered entered)
        {
            entered.Use();
            throw new InvalidOperationException(UnclearScope.Advice);
        }

        if (!isRun)
        {
            EscapedWrites.WarnOfNewScope();
        }

        Transaction own = transaction.Clone();
        Lazy<Task<ScopeAction>> mine = new(() => BeginAsync(own, isRun, isAssisted));
        Lazy<Task<ScopeAction>> scope = _scopes.GetOrAdd(own, mine);
        if (scope != mine)
        {
            own.Dispose(); // somebody else was first
        }

        return scope;
    }

    private async Task<ScopeAction> BeginAsync(Transaction transaction, bool isRun, bool isAssisted)
    {
        AtomicAction? action = null;
        try
        {
            action = await Client.BeginAsync(null, isAssisted, CancellationToken.None).ConfigureAwait(false);
            (action.Isolation, action.IsOfScope) = (LevelOf(transaction.IsolationLevel), true);
            ScopeAction scope = new(this, transaction, action);
            if (isRun)
            {
                scope.EndWithTransaction();
            }
            else
            {
                scope.Enlist();
                action.State.CanOnlyRollBack(UnjoinedScope.WriteIn(transaction));
            }

            return scope;
        }
        catch
        {
            _scopes.TryRemove(transaction, out _);
            transaction.Dispose();
            if (action is not null)
            {
                await action.DisposeAsync().ConfigureAwait(false);
            }

            throw;
        }
    }

    private XaDatabase Of(string name) => _databases.TryGetValue(name, out XaDatabase? known)
        ? known
        : throw new ArgumentException(
            $"There is no database '{name}': pass it to the constructor of {nameof(CcrTransactions)}.", nameof(name));

    internal static DataIsolation LevelOf(IsolationLevel level) => level switch
    {
        IsolationLevel.Serializable => DataIsolation.Serializable,
        IsolationLevel.RepeatableRead => DataIsolation.RepeatableRead,
        IsolationLevel.ReadCommitted => DataIsolation.ReadCommitted,
        IsolationLevel.ReadUncommitted => DataIsolation.ReadUncommitted,
        IsolationLevel.Snapshot => DataIsolation.Snapshot,
        _ => DataIsolation.Unspecified,
    };
}
