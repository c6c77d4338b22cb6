using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr;

/// <summary>
/// Runs the manager of a program whose log belongs in a database (ADR 0021). The program starts without a manager
/// while that database is not known. If it then turns out that none can hold the log, a directory does. The logs that
/// earlier runs have left in the usual directory are recovered in any case.
/// </summary>
internal sealed class ReplicaHost(CcrSetup setup, IHostApplicationLifetime? lifetime) : IManagerHost, IAsyncDisposable
{
    /// <summary>A program that has created no table after so many searches may never do so.</summary>
    private const int QuickSearches = 120;

    private static readonly TimeSpan QuickPause = TimeSpan.FromMilliseconds(500), SlowPause = TimeSpan.FromSeconds(5);

    private readonly EmbeddedCcrManagerOptions _options = DatabaseStore.OptionsOf(setup);
    private readonly SocketDirectory _directory = SocketDirectory.Create();
    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _oneSearch = new(1);
    private volatile StoreFinding _finding = new(StoreSearch.Postponed, "");
    private volatile ReplicaManager? _replica;
    private volatile OwnManager? _inDirectory;
    private volatile Task _asked = Task.CompletedTask;
    private OwnManager? _oldLogs;
    private Task _searching = Task.CompletedTask;

    public string? Database => _replica?.Database;

    public NodeLayout Layout => _inDirectory?.Layout ?? _directory.Layout;

    public string Socket => Layout.ManagerSocket;

    /// <summary>The directory of the manager's socket; empty when none could be created.</summary>
    public string NodeFolder => _inDirectory is not null || _directory.Exists ? Layout.Root : "";

    /// <summary>False until the place of the log is chosen.</summary>
    public bool HasStore => _replica is not null || _inDirectory is not null;

    /// <summary>The manager of the program's own transactions; null while it has none.</summary>
    public OwnManager? Current => _replica?.Current ?? _inDirectory;

    /// <summary>Recovers the logs that earlier runs have left in the usual directory.</summary>
    public Adoption? OldLogs => _oldLogs?.Adoption;

    public CancellationToken Outage => _replica?.Outage ?? default;

    public string? WhyUnavailable => _replica is { } replica ? replica.WhyUnavailable
        : _inDirectory is { } chosen ? chosen.Failure
        : $"The log store is not available, because {_finding.Reason}. UseLogInDatabase or UseLog names its place.";

    /// <summary>Where the choice is only postponed, all databases have answered that there is no log yet.</summary>
    public string? WhyDown => _replica is { } replica ? replica.WhyDown
        : !HasStore && _finding.State != StoreSearch.Postponed ? WhyUnavailable
        : null;

    public Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action) => _replica!.OutcomeOf(manager, action);

    public Heartbeat? Heartbeat => _replica?.Heartbeat;

    public void Ended() => _replica?.Ended();

    public ValueTask PrepareAsync(bool isNeeded, CancellationToken cancellation) =>
        _replica is { } replica ? replica.PrepareAsync(isNeeded, cancellation)
        : HasStore ? default
        : _finding.State switch
        {
            StoreSearch.Postponed =>
                new ValueTask(DetachedTask.Run(() => SearchAsync(isNeeded)).WaitAsync(cancellation)),

            // The database may only be slow. Callers share one attempt, which can take seconds.
            StoreSearch.Unreachable when isNeeded => new ValueTask(
                (_asked = _asked.IsCompleted ? DetachedTask.Run(() => SearchAsync(true)) : _asked)
                .WaitAsync(cancellation)),
            _ => default,
        };

    /// <summary>Returns null, or why the log has to be in a directory. Then nothing has been started.</summary>
    /// <exception cref="IOException">The store's tables may not be used.</exception>
    public async Task<string?> StartAsync(CancellationToken cancellation)
    {
        StoreFinding finding = _finding = setup.Cluster is not null
            ? new StoreFinding(StoreSearch.Found, "UseCluster names it", "etcd")
            : setup.Settings.LogDatabase is not { } named
            ? await FindAsync(isNeeded: false, cancellation).ConfigureAwait(false)
            : new StoreFinding(
                StoreSearch.Found,
                $"{(setup.Code.Settings.LogDatabase is null ? "the setting Ccr:LogDatabase" : "UseLogInDatabase")} "
                + "names it", setup.Databases[named].Name);
        if (finding.State == StoreSearch.Impossible)
        {
            return finding.Reason;
        }

        foreach (XaDatabase database in setup.Databases.Values)
        {
            (database.SessionTag, database.BeforeUse) = (setup.Recovery.SessionTag, () => BeforeUse(database));
            database.WhyFenced = manager => _replica?.WhyFenced(manager);
            database.SlotOwner = () => _replica?.Current?.Identity;
        }

        string? root = LogPlace.UsualRootOf(setup);
        setup.Recovery.Added = new AddedDatabases(root is null ? null : new NodeLayout(root).DatabasesFile);
        _ = Task.Run(SocketDirectory.DeleteStale, CancellationToken.None);
        if (root is not null)
        {
            _oldLogs = new OwnManager(setup, lifetime, onlyAdopts: true);
            await _oldLogs.AdoptAsync(cancellation).ConfigureAwait(false);
        }

        if (finding.State == StoreSearch.Found)
        {
            await UseDatabaseAsync(finding, cancellation).ConfigureAwait(false);
            return null;
        }

        HostingLog.NoStoreYet(
            setup.Logger, finding.State == StoreSearch.Postponed ? LogLevel.Information : LogLevel.Warning,
            _options.Application, finding.Reason);
        _searching = Task.Run(KeepSearchingAsync, CancellationToken.None);
        return null;
    }

    /// <summary>Finishes what the program has left to the manager, and releases its slots.</summary>
    public async Task StopAsync(CancellationToken hurry)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _searching.ConfigureAwait(false);
        await _oneSearch.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        await Task.WhenAll(
            _oldLogs?.StopAsync(hurry) ?? Task.CompletedTask,
            _replica?.StopAsync(hurry) ?? _inDirectory?.StopAsync(hurry) ?? Task.CompletedTask)
            .ConfigureAwait(false);
    }

    /// <summary><see cref="StopAsync"/> has to come first, if anything has been started.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable? part in (IAsyncDisposable?[])[_oldLogs, _replica, _inDirectory])
        {
            if (part is not null)
            {
                await part.DisposeAsync().ConfigureAwait(false);
            }
        }

        _directory.Dispose();
        _oneSearch.Dispose();
        _stopping.Dispose();
    }

    private void BeforeUse(XaDatabase database)
    {
        if (_replica is { } replica)
        {
            replica.BeforeUse(database);
            return;
        }

        (_inDirectory ?? throw new CcrManagerLostException(WhyUnavailable ?? "")).BeforeUse(database);
    }

    private async Task<StoreFinding> FindAsync(bool isNeeded, CancellationToken cancellation)
    {
        StoreFinding finding = await new StoreFinder(setup.Recovery, StoreChoice.OrderOf(setup), _options.Application)
            .FindAsync(isNeeded, cancellation).ConfigureAwait(false);
        if (finding is { State: StoreSearch.Found or StoreSearch.Impossible, Unreadable.Length: > 0 })
        {
            HostingLog.UnreadableStore(setup.Logger, _options.Application, finding.Unreadable);
        }

        return finding;
    }

    private async Task KeepSearchingAsync()
    {
        for (int searches = 0; !HasStore && !_stopping.IsCancellationRequested; searches++)
        {
            bool isSlow = _finding.State == StoreSearch.Impossible
                || (searches > QuickSearches && _finding.State == StoreSearch.Postponed);
            await Task.Delay(isSlow ? SlowPause : QuickPause, _stopping.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await SearchAsync(isNeeded: false).ConfigureAwait(false);
        }
    }

    /// <summary>One more attempt after the start. Its errors appear in <see cref="WhyUnavailable"/>.</summary>
    private async Task SearchAsync(bool isNeeded)
    {
        bool hasTurn = false;
        try
        {
            await _oneSearch.WaitAsync(_stopping.Token).ConfigureAwait(false);
            hasTurn = true;
            if (!HasStore)
            {
                StoreFinding finding = await FindAsync(isNeeded, _stopping.Token).ConfigureAwait(false);
                if (finding.State == StoreSearch.Found)
                {
                    // The state changes last: callers keep waiting while the manager starts.
                    _finding = _finding with { Reason = "its manager is still starting" };
                }

                await (finding.State switch
                {
                    StoreSearch.Found => UseDatabaseAsync(finding, _stopping.Token),
                    StoreSearch.Impossible => UseDirectoryAsync(finding),
                    _ => Task.CompletedTask,
                }).ConfigureAwait(false);
                _finding = finding;
            }
        }
        catch (Exception e) when (!_stopping.IsCancellationRequested)
        {
            StoreFinding failed = new(StoreSearch.Impossible, $"the manager cannot start: {e.Message.TrimEnd('.')}");
            if (failed != _finding)
            {
                HostingLog.NoStoreYet(setup.Logger, LogLevel.Error, _options.Application, failed.Reason);
            }

            _finding = failed;
        }
        catch (Exception)
        {
            // The program is stopping.
        }
        finally
        {
            _ = hasTurn ? _oneSearch.Release() : 0;
        }
    }

    private async Task UseDatabaseAsync(StoreFinding finding, CancellationToken cancellation)
    {
        IReplicaStore store = setup.Cluster?.Open(_options.Application, _directory.Borrow())
            ?? SqlReplicaStore.Open(setup, _options.Application, finding.Database, _directory.Borrow());
        HostingLog.Store(setup.Logger, _options.Application, store.Place, finding.Reason);
        ReplicaManager replica = new(setup, _options, finding.Database, store);
        try
        {
            await replica.StartAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _replica = replica;
        }
    }

    private async Task UseDirectoryAsync(StoreFinding finding)
    {
        if (Interlocked.Exchange(ref _oldLogs, null) is { } oldLogs)
        {
            await using (oldLogs.ConfigureAwait(false))
            {
                await oldLogs.StopAsync(_stopping.Token).ConfigureAwait(false);
            }
        }

        OwnManager manager = OwnManager.InDirectory(setup, lifetime, finding.Reason);
        try
        {
            await manager.StartAsync(_stopping.Token).ConfigureAwait(false);
            await manager.EndStartAsync(_stopping.Token).ConfigureAwait(false);
            _inDirectory = manager;
        }
        catch
        {
            await manager.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
