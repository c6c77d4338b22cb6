using System.Collections.Concurrent;
using System.Text;

namespace Ccr.Artemis;

/// <summary>A restart under way: each of its processes asks for its plan once, and says when it is built.</summary>
/// <param name="folder">Where the plans are.</param>
/// <param name="image">The checkpoint.</param>
/// <param name="members">The processes of a cut; none: one was alone.</param>
internal sealed class PendingRestore(GroupFolder folder, CheckpointImage image, IReadOnlyList<MemberHead> members)
{
    private readonly ConcurrentDictionary<int, MemberConnection> _bySlot = new();
    private int _built;

    internal CheckpointImage Image => image;

    internal bool IsGroup => members.Count > 0;

    internal IReadOnlyDictionary<int, MemberConnection> BySlot => _bySlot;

    internal TaskCompletionSource Restored { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>False: it is none of this restart, or has been here before.</summary>
    internal bool TryTake(MemberConnection member)
    {
        member.LastCut = image.Number;
        member.Slot = IsGroup
            ? members.FirstOrDefault(one => one.InnerPid == member.InnerPid)?.Slot
            : MemberHead.FirstSlot;
        return member.Slot is { } slot && _bySlot.TryAdd(slot, member);
    }

    /// <summary>False: one of them cannot go on, and the restart has failed.</summary>
    internal async Task<bool> TellBuiltAsync(IEnumerable<ICutParty> parties, CancellationToken cancellation)
    {
        try
        {
            foreach (ICutParty party in parties)
            {
                await party.BuiltAsync(cancellation).ConfigureAwait(false);
            }

            return true;
        }
        catch (CheckpointFailedException failed)
        {
            Restored.TrySetException(failed);
            return false;
        }
    }

    /// <summary>Gives a process its plan; true when it was the last to be built.</summary>
    internal async Task<bool> BuildAsync(MemberConnection member, CancellationToken cancellation)
    {
        string plan = IsGroup ? folder.PlanOf(member.InnerPid) : folder.Plan;
        await member.SendAsync(Frame.Octets(FrameType.Restore, Encoding.UTF8.GetBytes(plan + "\0")))
            .ConfigureAwait(false);
        member.Receive();
        try
        {
            Frame answer = await member.NextAsync(cancellation).ConfigureAwait(false);
            return answer.Type == FrameType.Restored
                ? Interlocked.Increment(ref _built) >= members.Count
                : throw new InvalidDataException(
                    $"The program answered its plan with {answer.Type}. {answer.ProgressText}");
        }
        catch (IOException) when (IsGroup)
        {
            return false; // all end when one fails: that one tells why
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            string who = member.Slot > MemberHead.InitSlot ? $"A process of {member.Hello.Exe}" : "The program";
            Restored.TrySetException(new CheckpointFailedException($"{who} could not be built anew: {e.Message}", e));
            return false;
        }
    }
}
