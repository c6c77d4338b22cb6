using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>The rest of a group that spans several nodes, as the checkpoint server of one node sees it.</summary>
internal interface IParts : ICutParty, IAsyncDisposable
{
    /// <summary>Where other nodes reach this server.</summary>
    IReadOnlyList<string> Addresses { get; }

    /// <summary>Makes the other parts branches of the action; null: they are.</summary>
    Task<Refusal?> BeginAsync(BranchContext branch, CancellationToken cancellation);

    /// <summary>Nothing comes of an action for which the others may have been made branches.</summary>
    void Refuse(AtomicActionId action, string why);

    /// <summary>Takes this node's checkpoint in step with the others.</summary>
    /// <exception cref="CheckpointFailedException">One of them cannot.</exception>
    Task<Taken> TakeAsync(BranchContext branch, Func<Task<Taken>> take, CancellationToken cancellation);

    /// <summary>This node's processes have ended.</summary>
    Task EndAsync(int exitCode);
}
