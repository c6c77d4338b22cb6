using Ccr.Client.Ambient;

namespace Ccr.Databases.Branches.Application;

/// <summary>The DbContext that a joining connection belongs to.</summary>
internal interface IConnectionContext
{
    /// <summary>
    /// True in RunAsync, where the context behaves as if it had begun a transaction on an open connection.
    /// </summary>
    bool HasTransaction { get; }

    /// <summary>The RunAsync that the context works in, if the running code has lost the flow of that work.</summary>
    RunMembers? LostRun { get; }

    /// <summary>Called when the connection has been opened in a transaction, and before each statement there.</summary>
    Task UsesAsync(bool blocks, CancellationToken cancellation);
}
