using Ccr.CcrManager;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Logging;

namespace Ccr.Simulation.Store;

/// <summary>
/// One process. Its <see cref="SlotOwner"/>, its store and its log are the product's. This class stands in for
/// <see cref="SlotRunner"/>, and <see cref="SimSlotManager"/> for the manager.
/// </summary>
internal sealed class SimReplica : ILogger, IDisposable
{
    private const long HeartbeatUs = 1_200_000, ScanUs = 20_000_000;
    private const int SlotRetired = 1410, SlotRenewed = 1411;

    private readonly StoreWorld _world;
    private readonly SqlSlotStore _store;
    private readonly SimThread _worker, _adopter;
    private long _cutOffUntilUs, _scanAtUs;
    private bool _isDoomed;

    internal SimReplica(StoreWorld world, int number, SimSqlServer store)
    {
        (_world, Name, Tag, Store) = (world, $"process{number}", $"{number:x16}", store);
        Writes = Databases = world.Databases;
        DatabasesOptions options = new() { SessionTag = Tag };
        options.Drivers["mysql"] = new SimDriver(world, this);
        foreach (string name in Databases)
        {
            options.Databases[name] =
                new() { Kind = "mysql", Connection = $"Host={ServerOf(name).Address};Port=3306;Database={name}" };
        }

        SimTime time = new(world.Clock);
        _store = new SqlSlotStore(
            new(options, "orders"), "shop", this, time, isHeartbeat => new SimStoreConnection(world, this, isHeartbeat))
        {
            RetryMs = 0,
            RunLater = Later.Add,
            WaitsForLiveness = false,
            DirectoryOf = _ => world.Directory.Borrow(),
        };
        _store.Heartbeat.Failover.LosesNothing = world.LosesNothing;
        _store.Heartbeat.Failover.Moved = () => _scanAtUs = 0;
        Owner = new SlotOwner(time);
        Owner.Chosen(_store.Info, world.Policy);
        _store.Heartbeat.Changed = () => Owner.Observed(_store.Heartbeat.Status);
        (_worker, _adopter) = (new SimThread(world, this, Work), new SimThread(world, this, Adopt));
        Beat();
    }

    internal SlotOwner Owner { get; }

    internal SimSqlServer Store { get; }

    internal bool IsOfClone => Store != _world.Store;

    /// <summary>Those of its version.</summary>
    internal string[] Databases { get; }

    /// <summary>Those that its transactions change.</summary>
    internal string[] Writes { get; set; }

    internal bool IsStopping { get; private set; }

    /// <summary>What its health check would say about its slot and the store, or null.</summary>
    internal string? WhyUnhealthy =>
        (Owner.WhyUnhealthy?.Kind.ToString() ?? _store.Problems.FirstOrDefault()?.ToString()) is { } why
            ? $"{Name} reports {why}"
            : null;

    /// <summary>When the store last got a heartbeat of this process.</summary>
    internal long HeardAtUs { get; set; }

    internal string Name { get; }

    internal string Tag { get; }

    /// <summary>What the product wants done on another thread. The thread that has the slot does it.</summary>
    internal List<Action> Later { get; } = [];

    internal bool IsDead { get; private set; }

    internal long PausedUntilUs { get; private set; }

    internal bool IsPaused => !IsDead && _world.Clock.NowUs < PausedUntilUs;

    internal bool IsCutOff => _world.Clock.NowUs < _cutOffUntilUs;

    internal SimSqlServer ServerOf(string database) => database == "orders" ? Store : _world.Other;

    /// <summary>It stops after its transaction, or is killed at one of its next steps.</summary>
    internal void End(bool isKilled)
    {
        (IsStopping, _isDoomed) = (!isKilled, isKilled);
        if (isKilled && !_world.IsOpen)
        {
            Die(endsSessions: true);
        }
    }

    /// <summary>A point at which time passes, and at which the process can be paused, cut off or killed.</summary>
    internal void Step()
    {
        if (_world.Happens(0.008, this, "pauses"))
        {
            Pause();
        }
        else if (_world.Happens(0.004, this, "partitions"))
        {
            _cutOffUntilUs = _world.Clock.NowUs + _world.Chance.Between(1_000_000, 12_000_000);
        }
        else if (_world.Happens(0.02, this, "sessions of a living process ended"))
        {
            Store.Tables.Sessions.Remove(Tag);
        }
        else if (_world.Happens(_isDoomed ? 0.25 : 0.004, this, "kills", isBrief: _isDoomed))
        {
            Die(endsSessions: _world.Chance.Chance(0.5)); // a lost machine's sessions stay
        }
        else
        {
            return;
        }

        _world.Running!.Sleep(1);
    }

    /// <summary>Only the policy of directories ends a process for a lost slot or a failed claim.</summary>
    internal void ExitIf(bool isFinal)
    {
        if (isFinal != (_world.Policy == SlotPolicy.ClaimOnce))
        {
            _world.Fail($"SEM17: {Name} wrongly {(isFinal ? "exits" : "continues")} under {_world.Policy}.");
        }
        else if (isFinal)
        {
            _world.Count(this, "exits without a slot");
            Die(endsSessions: true);
        }
    }

    /// <summary>Stops all its threads, each at its next wait.</summary>
    internal void Pause() => PausedUntilUs = _world.Clock.NowUs + _world.Chance.Between(1_000_000, 14_000_000);

    internal void Die(bool endsSessions)
    {
        if (IsDead)
        {
            return;
        }

        IsDead = true;
        _ = endsSessions && Store.Tables.Sessions.Remove(Tag);
        if (!_world.HasEvents)
        {
            _world.Clock.In(_world.Chance.Between(0, 10_000_000), () => _world.StartReplica());
        }
    }

    public void Dispose()
    {
        IsDead = true;
        _worker.Dispose();
        _adopter.Dispose();
    }

    /// <summary>Without ordinary events, no replica may call the store an old copy or damaged.</summary>
    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (logLevel >= LogLevel.Error && !_world.HasEvents)
        {
            _world.Fail($"SEM6: {formatter(state, exception)}");
        }
        else if (eventId.Id is SlotRetired or SlotRenewed)
        {
            _world.Count(this, eventId.Id == SlotRetired ? "slots retired" : "slots with a new log");
        }
    }

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    private void Beat()
    {
        if (IsDead)
        {
            return;
        }

        if (!IsPaused)
        {
            _store.Heartbeat.Beat();
            if (_store.Heartbeat.Failure is { InnerException: { } unexpected })
            {
                _world.Fail($"Exception: {unexpected}");
            }

            bool isDown = _store.Heartbeat.Failure is not null
                && _world.Clock.NowUs - HeardAtUs > SqlHeartbeat.DownAfter.TotalMicroseconds;
            if (HeardAtUs > 0 && isDown != Owner.WhyRefused is not null)
            {
                _world.Fail($"SEM17: As a node, {Name} wrongly {(isDown ? "admits" : "refuses")} transactions.");
            }

            if (_world.Clock.NowUs >= _scanAtUs)
            {
                _scanAtUs = _world.Clock.NowUs + ScanUs;
                _store.Databases.ScanAsync(default).GetAwaiter().GetResult(); // it notes where they are
            }

            _worker.Wake();
            _store.Heartbeat.Seen.Rows.Where(_world.HasBranches).ToList().ForEach(row => _store.AskForOwner(row.Node));
            if (_store.Abandoned.Any())
            {
                _adopter.Wake();
            }
        }

        _world.Clock.In(HeartbeatUs + _world.Chance.Between(0, 50_000), Beat);
    }

    private void Work()
    {
        Random random = new((int)_world.Chance.Between(0, int.MaxValue));
        while (Owner.NextClaim is { } pause)
        {
            _worker.Sleep((long)pause.TotalMicroseconds);
            Owner.ClaimBegun();
            if (TryTake(_store.ClaimAsync([], random, default)!) is { } slot)
            {
                Owner.Claimed(slot.Log.Self, slot.Log.Commits);
                new SimSlotManager(_world, this, slot).Serve();
            }
            else
            {
                ExitIf(Owner.ClaimFailed("The store does not answer.", isTransient: true).FailsStart);
            }

            Owner.Released();
            if (IsStopping)
            {
                Die(endsSessions: true);
            }
        }
    }

    private void Adopt()
    {
        while (true)
        {
            _adopter.Park();
            foreach (string node in _store.Abandoned.ToArray())
            {
                if (TryTake(_store.TryTakeAsync(node, isOwn: false, default)) is { } slot)
                {
                    new SimSlotManager(_world, this, slot).Settle();
                }
            }
        }
    }

    /// <summary>The attempt has already run, on the calling thread.</summary>
    private SqlSlot? TryTake(Task<ISlot?> attempt)
    {
        try
        {
            SqlSlot? slot = (SqlSlot?)attempt.GetAwaiter().GetResult();
            if (slot is not null)
            {
                _world.Opened(this, slot.Log.Self);
            }

            return slot;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
