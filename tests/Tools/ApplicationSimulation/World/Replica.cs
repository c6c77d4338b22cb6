using System.Data.Common;
using Ccr.ApplicationSimulation.Driver;
using Ccr.ApplicationSimulation.Scheduling;
using Ccr.ApplicationSimulation.Servers;
using Ccr.ApplicationSimulation.Services;
using Ccr.Client;
using Ccr.Messaging;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.ApplicationSimulation.World;

/// <summary>One process of an application. It starts Ccr with default settings, and runs its callers.</summary>
internal sealed class Replica : ILoggerFactory, ILogger, IMessageSender
{
    private readonly Deployment _world;
    private readonly Server? _clone;

    /// <param name="world">Its surroundings.</param>
    /// <param name="application">What it runs.</param>
    /// <param name="name">Its name in the transcript.</param>
    /// <param name="clone">Takes the place of its original. Such a replica runs no transactions.</param>
    public Replica(Deployment world, ApplicationPlan application, string name, Server? clone = null)
    {
        (_world, _clone, Network) = (world, clone, new ReplicaNetwork(world, this));
        (Application, Host) = (application, world.Plan.Services is null ? null : new ServiceHost(world, this));
        Process = world.Scheduler.StartProcess(name, RunAsync);
    }

    public string Name => Process.Name;

    public SimulatedProcess Process { get; }

    public ReplicaNetwork Network { get; }

    public ApplicationPlan Application { get; }

    /// <summary>Null in a seed without services, where Ccr runs without a host.</summary>
    public ServiceHost? Host { get; }

    public bool HasStarted { get; private set; }

    public long EndedAtUs { get; private set; } = long.MaxValue;

    public bool IsStopping { get; private set; }

    public bool IsStaging => _clone is not null;

    /// <summary>It has started, and its callers have their answers.</summary>
    public bool IsIdle { get; private set; }

    public bool HasUsedGeneric { get; set; }

    bool IMessageSender.AcceptsConcurrentCalls => _world.Plan.HasConcurrentCalls;

    /// <summary>It exits in an orderly way after its current transactions.</summary>
    public void Stop() => IsStopping = true;

    /// <param name="isMachineLost">True if the servers never learn that its connections are closed.</param>
    public void Kill(bool isMachineLost)
    {
        EndedAtUs = Math.Min(EndedAtUs, _world.Scheduler.NowUs);
        Network.Close(isMachineLost);
        _world.Network.Remove(Process, isMachineLost);
        _world.Scheduler.Kill(Process);
    }

    /// <summary>Precedes the delivery of a message.</summary>
    public void CheckOrigin()
    {
        if (_clone?.Database == Application.Outbox)
        {
            _world.Scheduler.Fail($"Outbox: {Name} has sent a message from a clone.");
        }
    }

    Task<IReadOnlyList<RejectedMessage>> IMessageSender.SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
    {
        CheckOrigin();
        return _world.Broker.TakeAsync(Name, messages, cancellationToken);
    }

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (!Process.IsDead)
        {
            bool isRead = _world.Transcript.IsWritten || eventId.Id == LossCheck.HeuristicDamage;
            _world.Logged(this, eventId, isRead ? formatter(state, exception) : "");
        }
    }

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    ILogger ILoggerFactory.CreateLogger(string categoryName) =>
        categoryName.StartsWith("Microsoft.", StringComparison.Ordinal) ? NullLogger.Instance : this;

    void ILoggerFactory.AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    void IDisposable.Dispose()
    {
    }

    private async Task RunAsync()
    {
        CcrRuntime ccr;
        try
        {
            ccr = await (Host?.StartAsync(Configure) ?? CcrRuntime.StartAsync(Configure));
        }
        catch (Exception e) when (e is CcrException or IOException)
        {
            _world.Transcript.Event(Name, "failed start", e.Message);
            Kill(isMachineLost: false);
            return;
        }

        HasStarted = true;
        await (Host is null
            ? Task.WhenAll(CallAsync(ccr), CallAsync(ccr), ReadAsync(ccr), ScanAsync(ccr.Setup.Recovery.Catalog))
            : Task.WhenAll(Host.Workload.RunCallersAsync(), ReadAsync(ccr)));
        IsIdle = !IsStopping;
        if (IsStopping)
        {
            await (Host?.StopAsync() ?? ccr.DisposeAsync().AsTask());
            Kill(isMachineLost: false);
        }
    }

    private async Task CallAsync(CcrRuntime ccr)
    {
        Workload workload = new(_world, this, ccr);
        while (!IsStaging && !IsStopping && _world.TakesCalls)
        {
            await workload.CallAsync();
            bool isBusy = _world.Plan.HasReaders || _world.Plan.Promotion is not null || _world.Leaving is not null;
            await Deployment.PauseAsync(_world.Random.Seconds(0, isBusy ? 1.5 : 4));
        }
    }

    private async Task ReadAsync(CcrRuntime ccr)
    {
        while (_world is { Plan.HasReaders: true, TakesCalls: true } && !IsStopping && Application.Databases.Count > 1)
        {
            await new Reader(_world, this, ccr).CallAsync();
            await Deployment.PauseAsync(_world.Random.Seconds(0, 2));
        }
    }

    /// <summary>Keeps a scan of each database under way, as frequent health probes do.</summary>
    private async Task ScanAsync(DatabaseCatalog catalog)
    {
        while (_world is { Plan.Trap: Trap.SlowScans, HasFaults: true } && !IsStopping)
        {
            using CancellationTokenSource late = new(TimeSpan.FromSeconds(5), catalog.Time);
            await ((Task)Task.WhenAll(catalog.Configured.Where(one => one.Name != _world.Plan.Outbox)
                .Select(one => catalog[one].ScanAsync(late.Token))))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Deployment.PauseAsync(_world.Random.Seconds(0.05, 0.2));
        }
    }

    private void Configure(CcrBuilder ccr)
    {
        ccr.UseName(Application.Name).UseLoggerFactory(this);
        Application.Databases.ForEach(database => Add(ccr, database));
        _ = _world.Plan.DecidesInLog ? ccr.DecideInLog().UseLogInDatabase(Application.Databases[0].Name) : ccr;
        _ = Application.Outbox is { } outbox ? ccr.AddOutbox(outbox, this) : ccr;
        if (_world.Plan.HasJobs && Application.Outbox is not null)
        {
            ccr.AddHandler(Payments.Refunds, (_, message, _) => _world.Payments.RefundAsync(this, message))
                .AddHandler(
                    Receipts.Destination,
                    (runtime, message, cancel) => _world.Receipts.HandleAsync(this, runtime, message, cancel));
        }

        if (_world.Plan.Promotion == Promotion.DeclaredStandby)
        {
            ccr.UseConfiguration(
                new ConfigurationBuilder().AddCommandLine(["Ccr:FailoversLoseNothingIn=orders, stock"]).Build());
        }
    }

    /// <summary>It does what AddPostgreSql and the like do, with the model's data sources.</summary>
    private void Add(CcrBuilder ccr, DatabasePlan database)
    {
        Server server = _clone?.Database == database.Name ? _clone : _world.ServerOf(database);
        string connection = $"Host={server.Host};Database={server.Database}"
            + (_world.Plan.Services?.Scenario == ServiceScenario.SmallPools ? WaitWorkload.PoolSettings : "");
        if (database.Role == DatabaseRole.Generic)
        {
            ccr.AddDatabase(database.Name, new ModelDataSource(Network, connection), new GenericDialect());
            return;
        }

        UsualDriver driver = database.IsPostgreSql ? UsualDriver.Npgsql : UsualDriver.MySqlConnector;
        NamedDatabase named = new(database.Name, driver, connection, text => new ModelDataSource(Network, text))
        {
            IsOnePhase = database.Role == DatabaseRole.OnePhase,
            RecoverySource = new SourceMaker(driver.Kind, (text, tune) =>
            {
                DbConnectionStringBuilder settings = new() { ConnectionString = text };
                tune(settings);
                return new ModelDataSource(Network, settings.ConnectionString);
            }),
        };
        if (database.IsTenant)
        {
            TenantFinder finder = new(
                driver.Kind, (name, _) => Task.FromResult(name == database.Name ? connection : null),
                named.RecoverySource);
            ccr.Tenants.Add((finder, named with { Name = "", Connection = null }));
        }
        else
        {
            ccr.Databases.Add(named);
        }
    }

    private sealed class GenericDialect : DecisionDialect
    {
        public override string Product => "Generic";

        public override string TransactionIdQuery => "SELECT transaction_number()";
    }
}
