using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Databases;

/// <summary>One attempt of a reader or a backup to get a snapshot.</summary>
/// <param name="databases">The databases of the snapshot.</param>
/// <param name="take">Receives the databases in the same order, and takes a snapshot in each during the pause.</param>
internal sealed class SnapshotRequest(
    DatabaseDefinition[] databases, Func<PausedDatabase[], CancellationToken, Task> take)
{
    private readonly TaskCompletionSource<bool> _outcome = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public DatabaseDefinition[] Databases => databases;

    /// <summary>All databases but one must be quiet, also without a sign of another coordinator.</summary>
    public bool NeedsQuiet { get; init; }

    /// <summary>
    /// Opens the connections that the pause needs. It is called when this process is next to pause commits.
    /// </summary>
    public Func<Task>? Open { get; init; }

    /// <summary>The databases where no message is added or deleted during the pause. They are PostgreSQL.</summary>
    public DatabaseDefinition[] LockedOutboxes { get; init; } = [];

    /// <summary>
    /// If set, this collects the branches that have outlasted the wait, and those branches do not fail the request.
    /// Only a snapshot of one database is consistent without them.
    /// </summary>
    public HashSet<string>? Unfinished { get; init; }

    /// <summary>True if the snapshot needs a <see cref="CommitWatch"/>. The barrier sets it before the pause.</summary>
    public bool IsWatched { get; set; }

    /// <summary>
    /// True when the snapshot is known to be consistent. Until then the snapshot must not be used. False if the pause
    /// has begun without this request, because <see cref="Open"/> took too long.
    /// </summary>
    public Task<bool> Outcome => _outcome.Task;

    public bool IsOpen => !Outcome.IsCompleted;

    /// <summary>The error of an attempt that may succeed later.</summary>
    public static CcrRefusedException NotNow(string why, Exception? cause = null) =>
        new(new Refusal(RefusalCode.RetryLater, $"No consistent snapshot could be taken. {why}"), cause);

    /// <summary>The error for a cause that a retry does not remove.</summary>
    public static CcrRefusedException Impossible(string why, Exception? cause = null) =>
        new(new Refusal(RefusalCode.WrongState, $"A consistent snapshot is not possible. {why}"), cause);

    public async Task OpenAsync(CancellationToken deadline)
    {
        Task opening = Open?.Invoke().WaitAsync(deadline) ?? Task.CompletedTask;
        await opening.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!opening.IsCompletedSuccessfully)
        {
            _outcome.TrySetResult(false);
        }
    }

    public async Task TakeAsync(PausedDatabase[] paused, CancellationToken cancel)
    {
        try
        {
            await take(paused, cancel).WaitAsync(cancel).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Fail(e is OperationCanceledException
                ? NotNow("A database has not begun its snapshot within the pause.", e)
                : e);
        }
    }

    public void Succeed() => _outcome.TrySetResult(true);

    public void Cancel() => _outcome.TrySetCanceled();

    public void Fail(Exception error) => _outcome.TrySetException(error);
}
