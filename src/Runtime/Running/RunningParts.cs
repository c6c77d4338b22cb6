using System.Data.Common;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Common.Time;
using Ccr.Databases.Branches.Proofs;
using Ccr.Messaging;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Ccr.Runtime.Running;
using Ccr.Runtime.SystemTransactions.Enlistment;
using Ccr.SystemTransactions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace Ccr;

/// <summary>The parts of a <see cref="CcrRuntime"/>: started in order, and stopped in reverse.</summary>
internal sealed class RunningParts(CcrSetup setup, IHostApplicationLifetime? lifetime)
{
    private static readonly TimeSpan FindTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan FindPause = TimeSpan.FromMilliseconds(100);

    private readonly Stack<IAsyncDisposable> _started = new();
    private readonly Lock _lock = new();
    private SnapshotReads? _snapshots;
    private volatile IAsyncDisposable? _service;

    /// <summary>Null where a node's manager is used.</summary>
    public ManagerHost? Manager { get; private set; }

    /// <summary>The same, if the program also runs while it has no manager.</summary>
    public ManagerHost? Replica => Manager is { MayBeAbsent: true } ? Manager : null;

    /// <summary>False where a node's manager is used.</summary>
    public bool IsEmbedded => setup.Settings.NodeFolder is null;

    public NodeLayout Layout { get => Manager?.Layout ?? field; private set; } = null!;

    public TimeProvider Time => setup.Time;

    public CcrClient Client { get; private set; } = null!;

    public CcrTransactions Transactions { get; private set; } = null!;

    public ManagerQueries Questions { get; private set; } = null!;

    public ReplicaHealth Health { get; private set; } = null!;

    public RunningConsumers Consumers { get; } = new();

    /// <summary>Null unless the program has an inbox or an outbox.</summary>
    public MessagingParts? Messages { get; private set; }

    /// <summary>Null where the program serves nobody, and after the service has ended.</summary>
    public IAsyncDisposable? Service => _service;

    /// <summary>True while the application's handlers can run. No other part has stopped then.</summary>
    public bool IsServing => _service is not null || Messages is { Jobs.IsRunning: true };

    /// <summary>It is created by the first reader, so that other programs do not load it.</summary>
    public SnapshotReads Snapshots
    {
        get
        {
            lock (_lock)
            {
                return _snapshots ??= new SnapshotReads(setup, this);
            }
        }
    }

    private bool IsCommitting =>
        Client is { } client && (client.Commits.IsAnyUnderWay || !client.Ends.NoneAsync().IsCompleted);

    /// <summary>Whatever it throws, <see cref="StopAsync"/> has to follow.</summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        MessagingParts.Check(setup);
        Task<bool>[] reached = [];
        StoreSurvey survey = new(setup.Recovery, setup.Program);
        StoreChoice choice = StoreChoice.Of(setup.Store);
        if (setup.Settings.NodeFolder is { } node)
        {
            Layout = new NodeLayout(Path.GetFileName(node) == "manager.sock" ? Path.GetDirectoryName(node)! : node);
            Health = Keep(new ReplicaHealth(setup, null, Consumers));
            HostingLog.Store(setup.Logger, setup.Program, $"the node at {Layout.Root}", choice.Reason);
        }
        else
        {
            Manager = new ManagerHost(setup, lifetime);
            Manager.Runner.ProgramHealth = Health = Keep(new ReplicaHealth(setup, Manager.Runner, Consumers));
            await Manager.StartAsync(cancellation).ConfigureAwait(false);
            reached = [.. setup.Registered.Select(one => CheckAsync(survey, one, cancellation))];
            await Task.WhenAll([.. reached, Manager.FinishStandaloneAsync(cancellation)]).ConfigureAwait(false);
        }

        setup.Tenants?.Start(Manager);
        CcrClientOptions options = new() { Program = setup.Program, LoggerFactory = setup.Loggers, Time = Time };
        options = options with { Application = setup.Settings.Application };
        Client = Keep(Replica is not null
            ? CcrClient.Of(Replica, Layout.ManagerSocket, options)
            : await CcrClient.ConnectAsync(Layout.ManagerSocket, options, cancellation).ConfigureAwait(false));
        setup.Databases.Values.ToList().ForEach(one => one.Client = Client);
        reached = IsEmbedded ? reached
            : [.. setup.Registered.Select(one => CheckAsync(survey, one, cancellation))];
        await Task.WhenAll(setup.Registered.Select(one => RegisterAsync(one, cancellation)))
            .ConfigureAwait(false);
        CcrTransactionsOptions scopes = setup.Code.Scopes;
        scopes = scopes.Time == new CcrTransactionsOptions().Time ? scopes with { Time = Time } : scopes;
        Transactions = Keep(new CcrTransactions(
            Client, setup.Databases.Values, scopes with { LoggerFactory = scopes.LoggerFactory ?? setup.Loggers }));
        Transactions.FindTenant = name => setup.Tenants?.FindOnServer(name);
        Keep(new KnownAddresses(setup.Services.Find, setup.Code.RepeatableHosts));
        Questions = Keep(new ManagerQueries(() => Layout.ManagerSocket, Time));
        await Task.WhenAll(setup.Registered.Zip(reached, (one, app) => CheckRecoveryAsync(one.Name, app, cancellation)))
            .ConfigureAwait(false);
        await StartProofsAsync(survey, looks: !(await Task.WhenAll(reached).ConfigureAwait(false)).Contains(false))
            .ConfigureAwait(false);
        ProveDrivers(survey);
        if (lifetime is null)
        {
            Keep(new SignalDrain(Client));
        }

        Messages = setup.Code is { Outbox: null, Inbox: null } ? null : Keep(new MessagingParts(setup, this));
        await (Messages?.WaitForOutboxAsync(cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        ServiceNetwork.Attach(setup, this, lifetime);
        if (setup.Settings.ServeAs is { } name)
        {
            await ServeAsync(name, cancellation).ConfigureAwait(false);
        }

        if (Manager is not null)
        {
            await Manager.EndStartAsync(cancellation).ConfigureAwait(false);
        }

        // Without peers a lookup waits for discovery by itself.
        if (setup.Settings.Services.Count > 0 && Manager is { IsChosen: true }
            && (ServiceNetwork.HasPeers(setup) || File.Exists(Layout.PeersFile)))
        {
            await Task.WhenAll(setup.Settings.Services.Keys.Select(one => FindAsync(one, cancellation)))
                .ConfigureAwait(false);
        }
    }

    public void StartHandlers(CcrRuntime runtime) => Messages?.Jobs?.Start(runtime, lifetime);

    public async Task StopAsync(CancellationToken hurry)
    {
        setup.Network?.IsUnavailable = static () => true;
        try
        {
            if (Messages?.Jobs is { } jobs)
            {
                await jobs.StopHandlersAsync(hurry).ConfigureAwait(false);
            }

            await EndServiceAsync().ConfigureAwait(false);
        }
        finally
        {
            await IdleStop.RunAsync(StopPartsAsync, HasWorkAsync, Time, hurry).ConfigureAwait(false);
        }
    }

    private async Task<bool> HasWorkAsync() => IsCommitting || Messages is { Outbox.HasOwnWork: true }
        || Messages is { Jobs.HasOwnWork: true }
        || (Manager is not null && await Manager.HasWorkAsync().ConfigureAwait(false));

    private async Task StopPartsAsync(CancellationToken hurry)
    {
        try
        {
            await (_snapshots?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
            while (_started.TryPop(out IAsyncDisposable? part))
            {
                await part.DisposeAsync().ConfigureAwait(false);
                if (part == Client && IsCommitting)
                {
                    Manager?.CutCommits();
                }
            }

            await setup.Marks.DisposeAsync().ConfigureAwait(false);

            // Before the manager's last look: MariaDB keeps a prepared branch for the connection that made it.
            foreach (XaDatabase database in setup.Registered)
            {
                await database.Source.DisposeAsync().ConfigureAwait(false);
            }

            await (setup.Tenants?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        }
        finally
        {
            if (Manager is not null)
            {
                await using (Manager.ConfigureAwait(false))
                {
                    await Manager.StopAsync(hurry).ConfigureAwait(false);
                }
            }

            await setup.Recovery.Catalog.DisposeAsync().ConfigureAwait(false);

            // The manager reads their decisions through the application's data source.
            foreach (XaDatabase database in setup.Databases.Values.Except(setup.Registered))
            {
                database.Pool.Driver.CloseUnpooled();
                if (!setup.OnePhase.IsBorrowed(database))
                {
                    await database.Source.DisposeAsync().ConfigureAwait(false);
                }
            }
        }
    }

    private async Task EndServiceAsync()
    {
        try
        {
            await (_service?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        }
        finally
        {
            _service = null;
        }
    }

    private T Keep<T>(T part)
        where T : IAsyncDisposable
    {
        _started.Push(part);
        return part;
    }

    private Task StartProofsAsync(StoreSurvey survey, bool looks)
    {
        ProvedApplication application = new(
            setup.Settings.Application ?? setup.Program,
            [.. setup.Registered.Where(one => !one.IsReadOnly && !one.Risks.IsDisposable(one.Name))],
            [.. setup.Settings.Services.Keys], setup.Tenants is { } tenants ? tenants.FindAsync : null);
        ProofKeeper proofs = Keep(new ProofKeeper(
            application, Client, new((one, cancel) => ConnectAsync(survey, one, cancel), Time), setup.Logger));
        setup.Tenants?.ProveBy(proofs);
        return proofs.StartAsync(looks);
    }

    private void ProveDrivers(StoreSurvey survey)
    {
        if (DriverProof.Problem is { } problem)
        {
            throw new NotSupportedException(problem);
        }

        if (setup.Registered.Any(NeedsProof))
        {
            Keep(new DriverProbes(setup, survey));
        }
    }

    private bool NeedsProof(XaDatabase database) =>
        setup.Code.Scopes.HasApplicationCode && DriverProof.IsNeededFor(database);

    /// <summary>The manager only warns of these; a program that can never commit should not start.</summary>
    /// <returns>True when the application can reach the database.</returns>
    private async Task<bool> CheckAsync(StoreSurvey survey, XaDatabase database, CancellationToken cancellation)
    {
        if (Manager?.SilentDatabase == database.Name)
        {
            return false;
        }

        using Deadline enough = new(DatabaseLimits.Patience, Time, cancellation);
        try
        {
            DbConnection connection = await ConnectAsync(survey, database, enough.Token).ConfigureAwait(false);
            await using (connection.ConfigureAwait(false))
            {
                // The application's own data source may keep the probe out of traces.
                if (NeedsProof(database) && DriverTraits.SourceOf(connection) != database.Source)
                {
                    await DriverProof.TryAsync(connection, enough.Token).ConfigureAwait(false);
                }

                IReadOnlyList<RegistrationFinding> findings = !IsEmbedded ? [] : await database.Dialect
                    .CheckAtRegistrationAsync(connection, DatabaseLimits.BranchesExpected, enough.Token)
                    .ConfigureAwait(false);
                findings = [.. findings.Where(one => !(one.IsOfPrepare && database.IsOnePhase))];
                if (string.Join(' ', findings.Where(one => one.Blocks).Select(one => one.Sentence)) is [_, ..] why)
                {
                    throw new CcrRefusedException(new Refusal(RefusalCode.Resource, $"{database.Name}: {why}"));
                }

                return true;
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            // It is down, or a migration is yet to make it. The manager has said so, and checks it when it is there.
            cancellation.ThrowIfCancellationRequested();
            return false;
        }
    }

    /// <summary>
    /// Npgsql loads a database's types when a data source is first opened, and a migration may still add some. So the
    /// application's data source is only opened where recovery's settings fail.
    /// </summary>
    private static async Task<DbConnection> ConnectAsync(
        StoreSurvey survey, XaDatabase database, CancellationToken cancellation)
    {
        try
        {
            return await survey.ConnectAsync(database.Name, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            return await ConnectWait.OpenAsync(database.Source.CreateConnection(), cancellation).ConfigureAwait(false);
        }
    }

    private async Task CheckRecoveryAsync(string database, Task<bool> isReached, CancellationToken cancellation)
    {
        try
        {
            if (await isReached.ConfigureAwait(false) && Replica?.WhyUnavailable is null
                && await RecoveryProbe.WhyNotAsync(this, database, cancellation).ConfigureAwait(false) is { } why)
            {
                HostingLog.RecoveryCannotConnect(setup.Logger, RecoveryProbe.Explain(this, database, why));
            }
        }
        catch (Exception e) when (e is CcrRefusedException or IOException)
        {
            // This user may not ask the node, or the node is restarting. The health check asks again.
        }
    }

    private async Task RegisterAsync(XaDatabase database, CancellationToken cancellation)
    {
        if (Replica?.WhyUnavailable is not null)
        {
            return; // it is registered when it is first used
        }

        try
        {
            await database.Registration!.EnsureAsync(Client, cancellation).ConfigureAwait(false);
        }
        catch (CcrManagerLostException) when (Replica is not null)
        {
            // The store is down. The database is registered when it is first used.
        }
        catch (CcrRefusedException e)
            when (Manager is { MayBeAbsent: false } && e.Refusal.Code == RefusalCode.RetryLater)
        {
            // The advice in it needs a running manager, and this one ends with the failed start.
            throw new CcrRefusedException(
                new Refusal(e.Refusal.Code, $"{e.Message} (while a node runs on {Layout.Root}). If all databases of "
                    + "that log are gone, as after a test, delete that directory instead."), e);
        }
    }

    private async Task ServeAsync(string name, CancellationToken cancellation)
    {
        (IAsyncDisposable service, Task registered) = await OptionalHttp.Support!.ServeAsync(
            name, Layout.Root, setup.Network, Client,
            options => setup.Configuration.GetSection(IHttpSupport.Section).Bind(options), setup.Loggers, cancellation)
            .ConfigureAwait(false);
        _service = service;
        // If the manager does not take it now, it says why and tries on.
        TimeSpan timeout = Replica?.WhyUnavailable is null ? DatabaseLimits.Patience : default;
        await registered.WaitAsync(timeout, Time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// A node that has just started does not know where its peers' services are, which would cost the program its
    /// first action. An empty one goes ahead. A service that is down stops no start.
    /// </summary>
    private async Task FindAsync(string service, CancellationToken cancellation)
    {
        long since = Time.GetTimestamp();
        await Poll.UntilAsync(
            async () => Time.GetElapsedTime(since) >= FindTimeout || await TryFindAsync().ConfigureAwait(false),
            FindPause, Time, cancellation).ConfigureAwait(false);

        async Task<bool> TryFindAsync()
        {
            try
            {
                AtomicAction empty = await Client.TransOpenAsync([service], null, cancellation).ConfigureAwait(false);
                await empty.DisposeAsync().ConfigureAwait(false);
                return true;
            }
            catch (CcrRefusedException e)
            {
                return !e.IsTransient;
            }
            catch (CcrManagerLostException) when (Replica is not null)
            {
                return true; // the store is down
            }
        }
    }
}
