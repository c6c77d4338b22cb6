using System.Globalization;
using System.Text;

namespace Ccr.Artemis;

/// <summary>
/// The messages between a checkpoint server and a door process. These names are sent on door.sock, and a door may be of
/// an older release, so they must not change.
/// </summary>
internal enum DoorMessageKind
{
    /// <summary>
    /// Take the address and listen, as group.json says. This and all up to Close are sent to the door.
    /// </summary>
    Open,

    /// <summary>A program is about to start.</summary>
    Run,

    /// <summary>It is about to be restored from this checkpoint. 0 means one that connections cannot follow.</summary>
    Restart,

    /// <summary>It is restored from this checkpoint, and does not run yet.</summary>
    Built,

    /// <summary>It is paused for this checkpoint. The answer counts the connections with held output.</summary>
    Mark,

    /// <summary>This checkpoint is committed everywhere. Not answered.</summary>
    Commit,

    /// <summary>Is any output still held? Answered with 1 or 0.</summary>
    Holds,

    /// <summary>The backup is about to take the address: stop announcing it.</summary>
    Switchover,

    /// <summary>It has ended by itself: everything leaves, and the door ends.</summary>
    End,

    /// <summary>It does not come back: connections are reset, and the door ends.</summary>
    Close,

    /// <summary>From the door, as all that follow: the answer.</summary>
    Done,

    /// <summary>The other answer, with a sentence.</summary>
    Failed,

    /// <summary>Something waits for a checkpoint. Said once between two marks.</summary>
    Waits,

    /// <summary>"OWN CALLER" of a connection from outside.</summary>
    Opened,

    Closed,

    /// <summary>A line for the group's log.</summary>
    Say,

    /// <summary>No checkpoint can be taken: reset the clients whose responses are held.</summary>
    Abort,

    /// <summary>Has the program written to any connection? Answered with 1 or 0.</summary>
    HasOutput,

    /// <summary>The program keeps crashing: reset all connections, and keep accepting new ones.</summary>
    DropInput,
}

/// <summary>One packet on door.sock: the name of its kind, a space, and a text.</summary>
internal readonly record struct DoorMessage(DoorMessageKind Kind, string Text = "")
{
    internal const int BytesMax = 4096;

    internal DoorMessage(DoorMessageKind verb, long number)
        : this(verb, number.ToString(CultureInfo.InvariantCulture))
    {
    }

    internal long Number => long.Parse(Text, CultureInfo.InvariantCulture);

    /// <summary>Null: it is of another version.</summary>
    internal static DoorMessage? Of(ReadOnlySpan<byte> packet) =>
        Encoding.UTF8.GetString(packet).Split(' ', 2) is [var name, var text]
            && Enum.TryParse(name, out DoorMessageKind verb)
            ? new DoorMessage(verb, text)
            : null;

    internal byte[] ToBytes() => Encoding.UTF8.GetBytes($"{Kind} {Text}");
}
