using System.Collections.Concurrent;
using System.Text;

namespace Ccr.Artemis;

/// <summary>
/// A restart in progress. <see cref="JacketListener"/> gives each connecting process its plan from here, and reports
/// when it is restored.
/// </summary>
/// <param name="folder">Where the plans are.</param>
/// <param name="image">The checkpoint.</param>
/// <param name="members">The headers of several processes. Empty for a single process.</param>
internal sealed class PendingRestore(GroupFolder folder, CheckpointImage image, IReadOnlyList<MemberHead> members)
{
    private readonly ConcurrentDictionary<int, JacketConnection> _bySlot = new();
    private int _built;

    internal CheckpointImage Image => image;

    /// <summary>Whether the restored memory differs from the checkpoint. The next checkpoint is then full.</summary>
    internal bool IsEdited { get; init; }

    internal bool IsGroup => members.Count > 0;

    internal IReadOnlyDictionary<int, JacketConnection> BySlot => _bySlot;

    internal TaskCompletionSource Restored { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>False: it is none of this restart, or has been here before.</summary>
    internal bool TryTake(JacketConnection member)
    {
        member.LastCheckpoint = image.Number;
        member.Slot = IsGroup
            ? members.FirstOrDefault(one => one.InnerPid == member.InnerPid)?.Slot
            : MemberHead.FirstSlot;
        return member.Slot is { } slot && _bySlot.TryAdd(slot, member);
    }

    /// <summary>
    /// Tells the participants that all processes are restored. False if one fails, and the restart with it.
    /// </summary>
    internal async Task<bool> TellBuiltAsync(
        IEnumerable<ICheckpointParticipant> participants, CancellationToken cancellation)
    {
        try
        {
            foreach (ICheckpointParticipant participant in participants)
            {
                await participant.RestoredAsync(cancellation).ConfigureAwait(false);
            }

            return true;
        }
        catch (CheckpointFailedException failed)
        {
            Restored.TrySetException(failed);
            return false;
        }
    }

    /// <summary>Its HELLO names the restorer.</summary>
    private string ExecutableOf(JacketConnection member) =>
        ProcessResources.Of(members.First(one => one.Slot == member.Slot).Head)?.Command()[0] ?? member.Hello.Exe;

    /// <summary>Gives a process its plan, and waits until it is restored. True if it was the last one.</summary>
    internal async Task<bool> BuildAsync(JacketConnection member, CancellationToken cancellation)
    {
        string plan = IsGroup ? folder.PlanOf(member.InnerPid) : folder.Plan;
        await member.SendAsync(Frame.Bytes(FrameType.Restore, Encoding.UTF8.GetBytes(plan + "\0")))
            .ConfigureAwait(false);
        member.Receive();
        try
        {
            Frame answer = await member.NextAsync(cancellation).ConfigureAwait(false);
            return answer.Type == FrameType.Restored
                ? Interlocked.Increment(ref _built) >= members.Count
                : throw new InvalidDataException(answer.Type == FrameType.Failed
                    ? answer.ProgressText.TrimEnd()
                    : $"It answered its restore plan with {answer.Type}.");
        }
        catch (IOException) when (IsGroup)
        {
            return false; // all end when one fails: that one tells why
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            string who = member.Slot > MemberHead.InitSlot ? $"A process of {ExecutableOf(member)}" : "The program";
            Restored.TrySetException(new CheckpointFailedException($"{who} could not be restored: {e.Message}", e));
            return false;
        }
    }
}
