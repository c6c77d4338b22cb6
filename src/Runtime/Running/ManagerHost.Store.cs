using System.Net.Sockets;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr;

/// <content>Gathers the facts for the choice of the store, until there is one, and opens that store.</content>
internal sealed partial class ManagerHost
{
    /// <summary>
    /// The attempts before the pauses get longer. A program without tables by then may never create any.
    /// </summary>
    private const int QuickAttempts = 120;
    private const int QuickPauseMs = 500, SlowPauseMs = 5_000;

    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _oneChoice = new(1);
    private volatile StoreChoice _choice;
    private volatile Task _asked = Task.CompletedTask;
    private string[] _storesInUse = [];

    /// <summary>Set if the log is in a directory only because no database could hold it.</summary>
    public HealthProblem? FallbackProblem { get; private set; }

    private EmbeddedCcrManagerOptions SharedOptions => field ??= DatabaseStore.OptionsOf(_setup);

    /// <summary>Starts the manager. While its store is unknown or down, the program starts without one.</summary>
    /// <exception cref="IOException">The store may not be used.</exception>
    public async Task StartAsync(CancellationToken cancellation)
    {
        _setup.Recovery.Catalog.Node =
            _setup.Recovery.SessionTag is null ? null : StandaloneRecovery.NodeOf(SharedOptions.Application);
        _choice = IsChosen ? _choice : await ChooseAtStartAsync(cancellation).ConfigureAwait(false);
        _sockets = _choice.Kind == StoreKind.Directory ? null
            : _choice.Rule == StoreRule.NotNeeded ? SocketDirectory.None()
            : SocketDirectory.Create();
        _setup.Registered.ToList().ForEach(Attach);
        if (_sockets is not null)
        {
            (Layout, string? root) = (_sockets.Layout, LogPlace.UsualRootOf(_setup));
            _setup.Recovery.Added =
                new AddedDatabases(root is null ? null : new NodeLayout(root).DatabasesFile, _setup.Recovery.Tenants);
            _ = Task.Run(SocketDirectory.DeleteStale, CancellationToken.None);
            if (root is not null && LogPlace.Of(_setup) is var old)
            {
                OldLogs = PlanOf(old).AdoptionOf(new DirectoryStore(old), static () => true);
                await _recovery.StartAsync(OldLogs, cancellation).ConfigureAwait(false);
            }
        }

        StartStandaloneRecovery();
        await OpenAsync(_choice, cancellation).ConfigureAwait(false);
        if (!IsChosen && _choice.Rule != StoreRule.NotNeeded)
        {
            LogLevel level = _choice.IsPostponed ? LogLevel.Information : LogLevel.Warning;
            HostingLog.NoStoreYet(_setup.Logger, level, SharedOptions.Application, _choice.Reason);
            _ = Task.Run(KeepChoosingAsync, CancellationToken.None);
        }
    }

    /// <summary>
    /// Chooses the store, and tries again after a timeout. The first attempt also loads and compiles the driver, which
    /// can use up its timeout on a busy machine. Without a second attempt, a short program would end before any
    /// recovery.
    /// </summary>
    private async Task<StoreChoice> ChooseAtStartAsync(CancellationToken cancel)
    {
        long began = _setup.Time.GetTimestamp();
        StoreChoice choice = await ChooseAsync(isNeeded: false, cancel).ConfigureAwait(false);
        TimeSpan took = _setup.Time.GetElapsedTime(began), timeout = DatabaseLimits.ConnectTimeout;
        int limitMs = _setup.Settings.RecoveryTimeoutMs;
        bool hasTime = limitMs == Timeout.Infinite || (took + timeout).TotalMilliseconds <= limitMs;

        // Drivers report a timeout in several ways, so the elapsed time identifies it. A refusal comes at once.
        if (!hasTime || choice.Rule != StoreRule.Unreachable || took <= timeout / 2)
        {
            return choice;
        }

        choice = await ChooseAsync(isNeeded: false, cancel).ConfigureAwait(false);
        if (choice.Rule == StoreRule.Unreachable)
        {
            (SilentDatabase, _isOutageChecked, _wasCheckSlow) = (choice.Subject, true, true);
        }

        return choice;
    }

    /// <summary>Asks all databases, and creates the tables in the one that is chosen.</summary>
    private async Task<StoreChoice> ChooseAsync(bool isNeeded, CancellationToken cancel)
    {
        StoreSurvey survey = new(_setup.Recovery, SharedOptions.Application);
        StoreAnswer[] answers = await Task.WhenAll(
            _setup.Store.Databases.Select(name => survey.AskAsync(name, false, cancel))).ConfigureAwait(false);
        _storesInUse = [.. answers.Where(one => one.Facts?.Slots == SlotUse.InUse).Select(one => one.Database)];
        StoreChoice choice;
        while ((choice = StoreChoice.Of(_setup.Store, answers, isNeeded)).Rule == StoreRule.CanCreate)
        {
            // MySQL cannot be asked beforehand whether the user may create a table.
            StoreAnswer answer = await survey.AskAsync(choice.Subject, creates: true, cancel).ConfigureAwait(false);
            answers[Array.IndexOf(_setup.Store.Databases, choice.Subject)] = answer;
            if (answer.Facts is { Objection: null })
            {
                break;
            }
        }

        if (choice is { Kind: not StoreKind.Unknown, Rule: not StoreRule.HasSlots }
            && StoreChoice.ObjectionsOf(answers.Where(one => one.IsUnreadable)) is [_, ..] unreadable)
        {
            HostingLog.UnreadableStore(_setup.Logger, SharedOptions.Application, unreadable);
        }

        return choice;
    }

    private async Task KeepChoosingAsync()
    {
        for (int attempts = 0; !IsChosen; attempts++)
        {
            bool isSlow = _choice.Rule == StoreRule.StartFailed || (attempts > QuickAttempts && _choice.IsPostponed);
            await _setup.Time.DelayAsync(isSlow ? SlowPauseMs : QuickPauseMs, _stopping.Token).ConfigureAwait(false);
            await ChooseAgainAsync(isNeeded: false).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Repeats the choice for a caller, since an unreachable database may only be slow. Callers share one attempt,
    /// which can take seconds.
    /// </summary>
    private Task ChooseForCallerAsync(bool isNeeded) =>
        _choice.Rule == StoreRule.NotNeeded ? Task.CompletedTask
        : _choice.IsPostponed ? DetachedTask.Run(() => ChooseAgainAsync(isNeeded))
        : _choice.Rule != StoreRule.Unreachable || !isNeeded ? Task.CompletedTask
        : _asked = _asked.IsCompleted ? DetachedTask.Run(() => ChooseAgainAsync(isNeeded)) : _asked;

    /// <summary>Repeats the choice of the store. Errors appear in <see cref="WhyUnavailable"/>.</summary>
    private async Task ChooseAgainAsync(bool isNeeded)
    {
        await _oneChoice.WaitAsync().ConfigureAwait(false);
        StoreChoice choice = _choice;
        try
        {
            if (!IsChosen && !_stopping.IsCancellationRequested)
            {
                choice = await ChooseAsync(isNeeded, _stopping.Token).ConfigureAwait(false);
                await OpenAsync(choice, _stopping.Token).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            StoreChoice failed = new(StoreKind.Unknown, StoreRule.StartFailed, Detail: e.Message);
            if (failed != _choice && !_stopping.IsCancellationRequested)
            {
                HostingLog.NoStoreYet(_setup.Logger, LogLevel.Error, SharedOptions.Application, failed.Reason);
            }

            if (Database is null) // otherwise the runner keeps trying
            {
                choice = failed;
                Runner.Tell(owner => owner.NotChosen(failed.Reason));
            }
        }
        finally
        {
            _choice = choice; // set last, so that callers wait while the manager starts
            _oneChoice.Release();
        }
    }

    private async Task StopChoosingAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _oneChoice.WaitAsync().ConfigureAwait(false);
        _oneChoice.Release();
    }

    private Task OpenAsync(StoreChoice choice, CancellationToken cancel)
    {
        Runner.Tell(owner => owner.NotChosen(
            choice.Kind == StoreKind.Unknown ? choice.Reason : "its manager is still starting"));
        return choice.Kind switch
        {
            StoreKind.Directory => RunInDirectoryAsync(choice, cancel),
            StoreKind.Cluster => RunAsync(_setup.Cluster!.Open(SharedOptions.Application, _sockets!), choice, cancel),
            StoreKind.Database => RunAsync(OpenDatabase(choice), choice, cancel),
            _ => Task.CompletedTask,
        };
    }

    private SqlSlotStore OpenDatabase(StoreChoice choice) => new SqlSlotStore(
        new StoreDatabases(_setup.Recovery, choice.Subject) { IsNamed = choice.Rule == StoreRule.Named },
        SharedOptions.Application, _setup.Logger, _setup.Time)
    {
        DirectoryOf = isOwn => isOwn ? _sockets!.Borrow() : SocketDirectory.Create(),
        Heartbeat = { Failover = { LosesNothing = _setup.IsStoreDeclaredLossless(choice.Subject) } },
    }.Start();

    private async Task RunAsync(ISlotStore store, StoreChoice choice, CancellationToken cancel)
    {
        Database = store.Info.Name;
        HostingLog.Store(_setup.Logger, SharedOptions.Application, store.Info.Place, choice.Reason);
        SlotPlan plan = PlanOf(SharedOptions) with
        {
            Policy = SlotPolicy.RunWithoutSlot,
            IsTransient = e => e is IOException or LogFailedException or CcrException or OperationCanceledException
                && (store.Heartbeat!.Failure is not null || (e.InnerException as SocketException)?.SocketErrorCode
                    is not (SocketError.AddressAlreadyInUse or SocketError.AddressNotAvailable)),
            LogFailedClaim = e => HostingLog.NoSlot(_setup.Logger, e.Message),
        };
        OtherStores = store is SqlSlotStore own ? new OtherStores(_setup, own, plan) : null;
        OtherStores?.Start(_storesInUse);
        await Runner.StartAsync(store, plan, cancel).ConfigureAwait(false);
        if (store.Heartbeat!.Status.Denial is { } denial)
        {
            throw new IOException($"The log cannot be kept in {store.Info.Place}. {denial.Message}");
        }
    }

    private async Task RunInDirectoryAsync(StoreChoice choice, CancellationToken cancel)
    {
        await StopOldLogsAsync(cancel).ConfigureAwait(false);
        EmbeddedCcrManagerOptions options = LogPlace.Of(_setup);
        (DirectoryStore store, SlotPlan plan) = (new(options), PlanOf(options));
        string advice = choice.Rule == StoreRule.Named ? "" : $"The log needs a directory, because {choice.Reason}.";
        await VanishingLog.RefuseAsync(store, plan, _setup.Settings.RecoveryTimeoutMs, advice, cancel)
            .ConfigureAwait(false);
        HostingLog.Store(_setup.Logger, options.Application, store.Info.Place, choice.Reason);
        try
        {
            await Runner.StartAsync(store, plan, cancel).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is FormatException or IOException { InnerException: IOException or UnauthorizedAccessException })
        {
            throw new IOException(
                $"{e.Message} UseLog, or the setting Ccr:LogFolder, names that directory."
                + (choice.Rule == StoreRule.NoneCan ? $" The log needs a directory, because {choice.Reason}." : ""), e);
        }

        if (choice.Rule == StoreRule.NoneCan)
        {
            string text = $"The log of {options.Application} is in {store.Info.Place}, which other machines cannot "
                + $"recover, because {choice.Reason}. Create the log tables (docs/operations/database-setup.md), "
                + "or choose a directory with UseLog. The script comes from 'ccrctl sql ENGINE --user USER'.";
            FallbackProblem = ProblemTable.StoreDegraded.Of(store.Info.Name, text, "");
            HostingLog.LogFellBack(_setup.Logger, text);
        }
    }

    private SlotPlan PlanOf(EmbeddedCcrManagerOptions options) => SlotPlan.Embedded(
        options, _setup.Configuration, _lifetime, [_recovery, new OwnLocationServer.Factory(_setup)],
        _setup.Time, _setup.Loggers.CreateLogger<EmbeddedCcrManager>(), _setup.Network) with
    {
        Recover = async (own, cancel) =>
        {
            Layout = own.Slot.Layout;
            await _recovery.BeginStartAsync(own, mayHaveMoved: Database is not null, cancel).ConfigureAwait(false);
            await (MayBeAbsent ? _recovery.EndStartAsync(cancel) : Task.CompletedTask).ConfigureAwait(false);
        },
    };

    private async Task StopOldLogsAsync(CancellationToken hurry)
    {
        try
        {
            await (OldLogs is { } old ? _recovery.StopAsync(old.Adopted, old.StopAsync, hurry) : Task.CompletedTask)
                .ConfigureAwait(false);
        }
        finally
        {
            OldLogs = null;
        }
    }
}
