using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Databases;

/// <summary>One reader's wish for a snapshot.</summary>
/// <param name="databases">The databases that it reads.</param>
/// <param name="take">Takes the snapshot in each of them. It is called while commits are paused.</param>
internal sealed class SnapshotRequest(DatabaseDefinition[] databases, Func<Task> take)
{
    private readonly TaskCompletionSource _outcome = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public DatabaseDefinition[] Databases => databases;

    /// <summary>Succeeds when the snapshot is known to be consistent. Until then it must not be used.</summary>
    public Task Outcome => _outcome.Task;

    public bool IsOpen => !Outcome.IsCompleted;

    /// <summary>The error of an attempt that may succeed later.</summary>
    public static CcrRefusedException NotNow(string why, Exception? cause = null) =>
        new(new Refusal(RefusalCode.RetryLater, $"No consistent snapshot could be taken. {why}"), cause);

    /// <summary>The error for a cause that does not pass by itself.</summary>
    public static CcrRefusedException Impossible(string why, Exception? cause = null) =>
        new(new Refusal(RefusalCode.WrongState, $"A consistent snapshot is not possible. {why}"), cause);

    public async Task TakeAsync(CancellationToken cancel)
    {
        try
        {
            await take().WaitAsync(cancel).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Fail(e is OperationCanceledException
                ? NotNow("A database has not begun its snapshot within the pause.", e)
                : e);
        }
    }

    public void Succeed() => _outcome.TrySetResult();

    public void Cancel() => _outcome.TrySetCanceled();

    public void Fail(Exception error) => _outcome.TrySetException(error);
}

/// <summary>What a <see cref="SnapshotBarrier"/> knows of the application.</summary>
/// <param name="Kinds">The kinds of its databases.</param>
/// <param name="Time">The clock.</param>
/// <param name="Deciders">Returns the databases that can have a decision or a log.</param>
/// <param name="ConnectAsync">Opens a connection that belongs to no pool of the application.</param>
internal sealed record SnapshotSetup(
    DatabaseKinds Kinds, TimeProvider Time, Func<IEnumerable<DatabaseDefinition>> Deciders,
    Func<DatabaseDefinition, CancellationToken, Task<DbConnection>> ConnectAsync)
{
    /// <summary>That of this process's sessions. It need not own a slot yet.</summary>
    public string Tag { get; init; } = "";

    /// <summary>True for the slots whose databases have the same names as these.</summary>
    public Func<SlotRow, bool> IsOwn { get; init; } = static _ => true;

    /// <summary>True for the name of a tenant, or of another database that never decides.</summary>
    public Func<string, CancellationToken, Task<bool>> NeverDecidesAsync { get; init; } =
        static (_, _) => Task.FromResult(false);

    /// <summary>Messages are neither added nor deleted during the pause. Only PostgreSQL supports that.</summary>
    public bool HoldsOutbox { get; init; }
}
