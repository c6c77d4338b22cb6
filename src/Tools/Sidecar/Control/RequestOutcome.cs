using Ccr.Client;

namespace Ccr.Sidecar;

/// <summary>The real outcome of one request to the service, for its program's hooks and late work.</summary>
internal sealed class RequestOutcome(CcrRuntime ccr, BranchContext branch)
{
    private readonly TaskCompletionSource<ControlReply> _known =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The request's work is rolled back, whatever becomes of the transaction.</summary>
    public void Undo() => End(ControlReply.Failed, "The request's work was undone, because of its response.");

    /// <summary>Call it during the request, because the caller soon forgets an outcome that nobody asks for.</summary>
    /// <exception cref="InvalidOperationException">The branch has ended.</exception>
    public Task<ControlReply> WatchAsync()
    {
        branch.AfterCommit(ccr.Client, CommitCallbacks.Of(() => End(ControlReply.Committed, error: null)));
        branch.Callbacks!.Dropped += doubt => End(doubt is null ? ControlReply.Failed : ControlReply.Unknown, doubt);
        branch.Stopped.Register(() => End(
            branch.EffectOutside is null ? ControlReply.Failed : ControlReply.Unknown, branch.EffectOutside?.Text));
        return _known.Task;
    }

    private void End(string state, string? error) => _known.TrySetResult(new(state)
    {
        Id = branch.Action.ToString(),
        Error = error ?? (state == ControlReply.Failed ? "The transaction was rolled back." : null),
    });
}
