using Ccr.CcrManager;
using Ccr.LocationServer;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr;

/// <summary>What a <see cref="ReplicaManager"/> needs of its store: a database, or a cluster.</summary>
internal interface IReplicaStore : IAsyncDisposable
{
    /// <summary>For messages: "the database orders".</summary>
    string Place { get; }

    ISlotStore Slots { get; }

    /// <summary>Ends with the first heartbeat.</summary>
    Task First { get; }

    /// <summary>That of the last heartbeat, or null.</summary>
    IOException? Failure { get; }

    /// <summary>Why the store may not be used, so that the program should not start; or null.</summary>
    string? Denial { get; }

    /// <summary>The time since the last heartbeat that was answered.</summary>
    TimeSpan Silence { get; }

    /// <summary>Another replica may have taken over by now.</summary>
    bool IsDown { get; }

    /// <inheritdoc cref="Heartbeat.IsUnsure"/>
    bool IsUnsure => false;

    /// <summary>Programs and their tests drop such a store while they run.</summary>
    bool MayBeDropped => false;

    /// <inheritdoc cref="SqlSlotStore.IsMissing"/>
    bool IsMissing => false;

    /// <summary>A sentence while the last heartbeat has failed or is overdue; else null.</summary>
    string? WhyDown { get; }

    void AfterEachBeat(Action action);

    /// <summary>A transaction is about to work in a database.</summary>
    void MarkUsed()
    {
    }

    /// <inheritdoc cref="SqlSlotStore.LookAsync"/>
    Task LookAsync(bool isNeeded);

    /// <inheritdoc cref="Client.IManagerHost.OutcomeOf"/>
    Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action);

    void BeginClose();
}

/// <summary>A cluster, as the package Ccr.Etcd sets it up.</summary>
/// <param name="Open">Takes the application's name and the directory of its socket.</param>
/// <param name="Places">For the program's Location Server.</param>
/// <param name="Sections">For the console.</param>
internal sealed record ClusterSetup(
    Func<string, SocketDirectory, IReplicaStore> Open, PlaceDirectoryFactory Places, IConsoleSection[] Sections);

/// <summary>The store in one of the program's databases.</summary>
internal sealed class SqlReplicaStore(SqlSlotStore store, string database) : IReplicaStore
{
    public string Place => $"the database {database}";

    public ISlotStore Slots => store;

    public Task First => store.Heartbeat.First;

    public IOException? Failure => store.Heartbeat.Failure;

    public string? Denial => (Failure?.InnerException as StoreDeniedException)?.Message;

    public TimeSpan Silence => store.Heartbeat.Silence;

    public bool IsDown => store.Heartbeat.IsDown;

    public bool IsUnsure => store.Heartbeat.IsUnsure;

    public bool MayBeDropped => true;

    public bool IsMissing => store.IsMissing;

    public string? WhyDown => store.WhyDown;

    public static SqlReplicaStore Open(CcrSetup setup, string application, string database, SocketDirectory directory)
    {
        SqlSlotStore store = new(
            setup.Recovery, database, application, setup.Logger, directory,
            isNamed: setup.Settings.LogDatabase is not null);
        store.Heartbeat.IsUnused = true;
        return new SqlReplicaStore(store, database);
    }

    public void AfterEachBeat(Action action) => store.Heartbeat.AfterBeat = action;

    public void MarkUsed() => store.Heartbeat.IsUnused = false;

    public Task LookAsync(bool isNeeded) => store.LookAsync(isNeeded);

    public Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action) => store.OutcomeOf(manager, action);

    public void BeginClose() => store.Heartbeat.BeginClose();

    public ValueTask DisposeAsync() => store.DisposeAsync();
}
