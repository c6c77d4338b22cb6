using System.Data.Common;
using System.Transactions;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Protocol;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;
using Microsoft.Extensions.Hosting;

namespace Ccr;

/// <summary>
/// Ccr in a program: its manager, its databases, and transactions over them. A process has one, for all its threads.
/// Get it from the container after AddCcr, or from <see cref="StartAsync"/> without a host.
/// </summary>
public sealed partial class CcrRuntime : ICcrRunner, IAsyncDisposable, IDisposable
{
    private static readonly XaOpenOptions ReadOnly = new() { Mode = BranchMode.ReadOnly };

    private readonly RunningParts _parts;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lazy<Task<RunningParts>> _started;
    private readonly Lock _lock = new();
    private volatile Task? _stopped;

    internal CcrRuntime(CcrSetup setup, IHostApplicationLifetime? lifetime)
    {
        Setup = setup;
        _parts = new RunningParts(setup, lifetime);
        _started = new Lazy<Task<RunningParts>>(StartApart);
        Health = ApplicationHealth.MonitorOf(this);
        Host = new DatabaseHost(setup.Databases.Values, () => PartsAsync(CancellationToken.None));
    }

    /// <summary>The session with the manager.</summary>
    public CcrClient Client => Parts.Client;

    /// <summary>The part that joins a TransactionScope, and reports damage.</summary>
    public CcrTransactions Transactions => Parts.Transactions;

    /// <summary>
    /// The directory of the manager's node, as "ccrctl --data" takes it. With the log in a database it is a temporary
    /// directory for the manager's socket and trace, or empty where none can be created.
    /// </summary>
    public string NodeFolder => Parts.Replica?.NodeFolder ?? Parts.Layout.Root;

    internal CcrSetup Setup { get; }

    internal DatabaseHost Host { get; }

    /// <summary>What is wrong with the program's manager, log store and databases.</summary>
    internal HealthMonitor Health { get; }

    /// <summary>Blocks only code that comes before its host has started.</summary>
    internal RunningParts Parts => Blocking.Run(new ValueTask<RunningParts>(PartsAsync(CancellationToken.None)));

    /// <summary>
    /// Starts Ccr in a program without a host. When it returns, an embedded manager has finished what earlier runs left
    /// prepared, or has logged why it cannot yet. SIGTERM and Ctrl-C then wait for the commits under way.
    /// </summary>
    /// <exception cref="Microsoft.Extensions.Options.OptionsValidationException">A setting is wrong.</exception>
    /// <exception cref="CcrException">A database cannot take part, or the node does not run.</exception>
    /// <exception cref="IOException">The directory of the log cannot be used.</exception>
    public static async Task<CcrRuntime> StartAsync(
        Action<CcrBuilder> configure, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(configure);
        CcrBuilder builder = new();
        configure(builder);
        CcrRuntime runtime = new(new CcrSetup(builder, null, null, null), null);
        try
        {
            await runtime.PartsAsync(cancellationToken).ConfigureAwait(false);
            return runtime;
        }
        catch
        {
            await runtime.StopAsync(cancellationToken).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// A database by its name. Its Source gives ordinary connections, outside any transaction. For a tenant's database
    /// it may wait for the callback.
    /// </summary>
    /// <exception cref="ArgumentException">No such database was added, and no callback finds it.</exception>
    public XaDatabase Database(string name) =>
        Setup.Databases.GetValueOrDefault(name) ?? Blocking.Run(DatabaseAsync(name));

    /// <summary>The same without blocking.</summary>
    /// <exception cref="ArgumentException">No such database was added, and no callback finds it.</exception>
    public async ValueTask<XaDatabase> DatabaseAsync(string name, CancellationToken cancellationToken = default)
    {
        if (Setup.Databases.GetValueOrDefault(name) is { } added)
        {
            return added;
        }

        // The manager knows services and databases by the same names.
        if (Setup.Tenants is { } tenants && name != Setup.Settings.ServeAs && !Setup.Settings.Services.ContainsKey(name)
            && await tenants.FindAsync(name, cancellationToken).ConfigureAwait(false) is { } found)
        {
            Host.Adopt(found);
            return found;
        }

        throw new ArgumentException(
            NearestWord.Sentence(
                $"There is no database '{name}'", name, [.. Setup.Databases.Keys],
                Setup.Tenants is null
                    ? "add it with AddPostgreSql or AddMariaDb, or in the section Ccr:Databases."
                    : "it was not added, and the callback for tenants does not know it."),
            nameof(name));
    }

    /// <inheritdoc cref="XaActions.CreateConnection"/>
    public DbConnection CreateConnection(string database) => Database(database).CreateConnection();

    /// <summary>
    /// An open connection that works in the current TransactionScope, or in the transaction of the service's caller.
    /// Each call in one transaction returns the same connection; the transaction closes it.
    /// </summary>
    /// <exception cref="InvalidOperationException">There is no transaction here.</exception>
    /// <exception cref="TransactionAbortedException">The transaction has ended.</exception>
    /// <exception cref="CcrManagerLostException">The manager is unreachable. Nothing was done.</exception>
    public ValueTask<XaConnection> OpenAsync(string database, CancellationToken cancellationToken = default) =>
        OpenAsync(database, BranchMode.ReadWrite, cancellationToken);

    /// <summary>The same; a read-only branch takes no part in the commit.</summary>
    public async ValueTask<XaConnection> OpenAsync(
        string database, BranchMode mode, CancellationToken cancellationToken = default)
    {
        XaDatabase known = await DatabaseAsync(database, cancellationToken).ConfigureAwait(false);
        return await JoinAsync(known, mode, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>The same for synchronous code.</summary>
    public XaConnection Open(string database, BranchMode mode = BranchMode.ReadWrite)
    {
        _ = Parts; // a scope may be bound to this thread
        return Blocking.Run(JoinAsync(Database(database), mode, CancellationToken.None));
    }

    /// <summary>
    /// Lets the program's own Npgsql connections to these databases work in the current TransactionScope. Call it
    /// directly after the scope is made.
    /// </summary>
    /// <exception cref="InvalidOperationException">There is no scope, or a connection was opened before.</exception>
    public async ValueTask AssistAsync(IReadOnlyList<string> databases, CancellationToken cancellationToken = default)
    {
        RunningParts parts = await PartsAsync(cancellationToken).ConfigureAwait(false);
        await parts.Transactions.AssistAsync(NamesOf(databases), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>The same for synchronous code.</summary>
    public void Assist(params IReadOnlyList<string> databases) => Transactions.Assist(NamesOf(databases));

    /// <inheritdoc cref="CcrClient.BeginAsync(CancellationToken)"/>
    public ValueTask<AtomicAction> BeginAsync(CancellationToken cancellationToken = default)
    {
        return EscapedWrites.Watch(WhenStartedAsync());

        async ValueTask<AtomicAction> WhenStartedAsync()
        {
            RunningParts parts = await PartsAsync(cancellationToken).ConfigureAwait(false);
            return await parts.Client.BeginAsync(null, isAssisted: false, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Finishes what is decided, closes the connections, and stops an embedded manager.</summary>
    public ValueTask DisposeAsync() => new(StopAsync(CancellationToken.None));

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose()
    {
        _ = Blocking.Run(StoppedAsync());

        async ValueTask<bool> StoppedAsync()
        {
            await DisposeAsync().ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>
    /// The first caller starts it: the host, or code that runs before the host, such as a migration. After the stop has
    /// begun, the parts stay usable while the service and the handlers of messages finish their work.
    /// </summary>
    internal Task<RunningParts> PartsAsync(CancellationToken cancellation) => _stopped is null || _parts.IsServing
        ? _started.Value.WaitAsync(cancellation)
        : throw new ObjectDisposedException(
            GetType().FullName,
            "Ccr is no longer running: its host has stopped, or it was disposed of. Await all transactions before "
            + "that, for example in a BackgroundService.");

    internal Task StopAsync(CancellationToken hurry)
    {
        lock (_lock)
        {
            return _stopped ??= Task.Run(EndAsync, CancellationToken.None);
        }

        async Task EndAsync()
        {
            await _stopping.CancelAsync().ConfigureAwait(false);
            await ((Task)_started.Value).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            MetricSources.Remove(Metrics);
            await _parts.StopAsync(hurry).ConfigureAwait(false);
            _stopping.Dispose();
        }
    }

    private async ValueTask<XaConnection> JoinAsync(XaDatabase known, BranchMode mode, CancellationToken cancellation)
    {
        RunningParts parts = await PartsAsync(cancellation).ConfigureAwait(false);
        WorkPlace place = TransactionContext.Locate();
        return place.Scope is null && place.Join() is not null
            ? await known.OpenAsync(mode == BranchMode.ReadOnly ? ReadOnly : null, cancellation).ConfigureAwait(false)
            : await parts.Transactions.OpenInScopeAsync(known, mode, cancellation).ConfigureAwait(false);
    }

    private string[] NamesOf(IReadOnlyList<string> databases) =>
    [
        .. databases.Select(Database).Select(one => !one.IsTenant ? one.Name : throw new ArgumentException(
            $"{one.Name} is a tenant's database, which assisted mode cannot use: call OpenAsync, OpenNpgsql or UseCcr.",
            nameof(databases))),
    ];

    /// <summary>The manager's loops must not inherit the scope or the span of the first caller.</summary>
    private Task<RunningParts> StartApart() => DetachedTask.Run(async () =>
    {
        _stopping.Token.ThrowIfCancellationRequested();
        await _parts.StartAsync(_stopping.Token).ConfigureAwait(false);
        _parts.Client.Journal = _parts.Health.Journal;
        _parts.Health.Start(Health.History);
        MetricSources.Add(Metrics);
        _parts.StartHandlers(this);
        return _parts;
    });
}
