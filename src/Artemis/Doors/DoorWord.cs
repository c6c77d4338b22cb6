using System.Globalization;
using System.Text;

namespace Ccr.Artemis;

/// <summary>What a checkpoint server and a door say to each other.</summary>
internal enum DoorVerb
{
    /// <summary>To the door, as all up to Close: take the address, and listen, as group.json says.</summary>
    Open,

    /// <summary>A program is about to start.</summary>
    Run,

    /// <summary>It is about to be built from this checkpoint; 0: from one that connections cannot follow.</summary>
    Restart,

    /// <summary>It is built from this checkpoint, and does not run yet.</summary>
    Built,

    /// <summary>It stands for this checkpoint.</summary>
    Mark,

    /// <summary>This checkpoint is committed everywhere. Not answered.</summary>
    Commit,

    /// <summary>Has it said anything that has not been let go? Answered with 1 or 0.</summary>
    Holds,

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
}

/// <summary>One packet on door.sock: the verb's name, a space, and a text.</summary>
internal readonly record struct DoorWord(DoorVerb Verb, string Text = "")
{
    internal const int OctetsMost = 4096;

    internal DoorWord(DoorVerb verb, long number)
        : this(verb, number.ToString(CultureInfo.InvariantCulture))
    {
    }

    internal long Number => long.Parse(Text, CultureInfo.InvariantCulture);

    /// <summary>Null: it is of another version.</summary>
    internal static DoorWord? Of(ReadOnlySpan<byte> packet) =>
        Encoding.UTF8.GetString(packet).Split(' ', 2) is [var name, var text] && Enum.TryParse(name, out DoorVerb verb)
            ? new DoorWord(verb, text)
            : null;

    internal byte[] ToOctets() => Encoding.UTF8.GetBytes($"{Verb} {Text}");
}
