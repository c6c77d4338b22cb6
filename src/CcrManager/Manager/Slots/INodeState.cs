using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

/// <summary>Small named values that belong to a node, and go with its log to the next owner.</summary>
internal interface INodeState
{
    /// <summary>Reads a value. Returns null if it was never written.</summary>
    /// <exception cref="IOException">The value cannot be read.</exception>
    byte[]? Read(string name);

    /// <summary>Replaces the value as a whole. It is durable when this returns.</summary>
    /// <exception cref="IOException">The value may not be durable.</exception>
    void Write(string name, ReadOnlySpan<byte> value);

    /// <summary>Where the value is, for messages.</summary>
    string PlaceOf(string name);
}

/// <summary>What a manager needs to know about the storage of its log. The defaults are those of a directory.</summary>
internal interface ILogHome : INodeState
{
    /// <summary>The log is in the node's directory: its disk can fill up, and no write waits for a server.</summary>
    bool HasLocalLog => true;

    /// <summary>
    /// True if the store recognizes its own old copies, and gives a free slot an owner when a peer requests one.
    /// </summary>
    bool IsSupervised => false;

    /// <inheritdoc cref="ISlot.HasSocket"/>
    bool HasSocket => true;

    /// <summary>
    /// True if a log that others can read has a record of a transaction. It is a hint, and never blocks.
    /// </summary>
    bool HasUnfinished => false;

    /// <summary>Other nodes may connect to the manager, although it knows none of them.</summary>
    bool ExpectsPeers => true;

    /// <summary>Null unless the store also knows the addresses of all other nodes.</summary>
    IMembership? Membership => null;

    /// <summary>The application's other slots that have an owner. It is a hint, and never blocks.</summary>
    IEnumerable<ManagerIdentity> Owners => [];

    /// <summary>True if that start of a slot, or a later one, has ended with nothing unfinished.</summary>
    bool HasSettled(NodeName node, uint epoch) => false;

    /// <summary>A value of the state of any slot in the store, or null.</summary>
    /// <exception cref="IOException">The value cannot be read.</exception>
    byte[]? ReadStateOf(NodeName node, string name) => null;

    /// <summary>Returns when the store has confirmed that nobody had taken the slot over before this call.</summary>
    /// <exception cref="IOException">The store has not confirmed that.</exception>
    Task ConfirmOwnerAsync(CancellationToken cancel) => Task.CompletedTask;

    /// <inheritdoc cref="ISlotStore.AskForOwner"/>
    void AskForOwner(NodeName node)
    {
    }

    /// <inheritdoc cref="ISlotStore.FinishedStartOf"/>
    ManagerIdentity? FinishedStartOf(NodeName node) => null;

    /// <summary>
    /// A branch shows that the log has had another owner. The manager is stopped at once. If the store knows of no
    /// other owner, it is an old copy (SEM-6).
    /// </summary>
    void SawOtherOwner(string branch)
    {
    }

    /// <summary>Sets the callback for when this process loses the log. It is called once, with the reason.</summary>
    void OnLost(Action<string> stop)
    {
    }
}

/// <summary>Each value is a file in the node's directory.</summary>
internal sealed class DirectoryState(string directory) : ILogHome
{
    public byte[]? Read(string name) => File.Exists(PlaceOf(name)) ? File.ReadAllBytes(PlaceOf(name)) : null;

    public void Write(string name, ReadOnlySpan<byte> value) => DurableFile.Replace(PlaceOf(name), value);

    public string PlaceOf(string name) => Path.Combine(directory, name);
}
