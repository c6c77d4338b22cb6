using Ccr.LibraryWorker.Brokers;

namespace Ccr.Brokers.Tests.Contract;

/// <summary>A broker that the tests of a class share.</summary>
public interface IQueueSource
{
    /// <summary>A queue with a new name. It does not exist yet.</summary>
    Task<TestQueue> NewQueueAsync();
}
