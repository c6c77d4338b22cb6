namespace Ccr.Artemis;

/// <summary>
/// A durable write-once register for each pairing. <see cref="WitnessClient"/> makes one call at a time, and adds
/// timeouts and retries.
/// </summary>
internal interface IWitness : IAsyncDisposable
{
    /// <summary>Makes a node the winner of a pairing that has none. Without a claimant, it only reads.</summary>
    /// <exception cref="IOException">There is no answer, so a claim may have won or not.</exception>
    Task<WitnessAnswer> SendAsync(UInt128 pairing, string? claimant, CancellationToken cancellation);
}

/// <summary>What a witness knows of a pairing.</summary>
/// <param name="Winner">The node that claimed it first, or null.</param>
/// <param name="Register">A random identity that is lost together with the decisions. Null from release 0.2.0.</param>
/// <param name="Failure">Why it could not store a claim now, or null.</param>
internal sealed record WitnessAnswer(string? Winner, UInt128? Register, string? Failure = null);

/// <summary>Selects the implementation for the value of --witness.</summary>
internal static class Witnesses
{
    /// <summary>Takes a manager's socket. ccrctl sets it, so that this library needs no client of etcd.</summary>
    internal static Func<string, IWitness?>? OfCluster { get; set; }

    internal static IWitness Open(CheckpointServerOptions options, string name) =>
        (name == "cluster" ? OfCluster?.Invoke(options.ManagerSocket) : null) ?? new NodeWitness(options, name);
}
