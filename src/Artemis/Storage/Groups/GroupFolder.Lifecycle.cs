using System.Globalization;

namespace Ccr.Artemis;

/// <summary>How a program has ended, other than by a crash.</summary>
internal enum ProgramEnd
{
    /// <summary>At a final checkpoint, from which it is to be resumed.</summary>
    Stopped,

    /// <summary>It has shut itself down, so it is to be started from the beginning.</summary>
    Exited,

    /// <summary>At a final checkpoint, from which the backup resumes it.</summary>
    SwitchedOver,
}

/// <content>The files behind 'status', 'stop' and 'up'.</content>
public sealed partial class GroupFolder
{
    /// <summary>After so many crashes in a row, 'up' exits, and each further 'up' tries only once.</summary>
    internal const int CrashesMax = 6;

    internal string StatusFile => In("status.json");

    internal string ControlSocket => In("control.sock");

    /// <summary>Names the last checkpoints, if they have released nothing.</summary>
    internal string QuietFile => In("quiet");

    /// <summary>Null while the program runs, and after a crash.</summary>
    internal ProgramEnd? LastEnd
    {
        get => Enum.TryParse(ValueFile.Read(In("last-end")), out ProgramEnd end) ? end : null;
        set => ValueFile.Write(In("last-end"), value?.ToString());
    }

    /// <summary>The crashes in a row that led to the last checkpoint. A newer checkpoint makes it 0.</summary>
    internal int Crashes
    {
        get => ValueFile.Read(In("crashes"))?.Split(':') is [var text, var number]
            && number == $"{ReadState().LastNumber}"
            && int.TryParse(text, CultureInfo.InvariantCulture, out int count) ? count : 0;
        set => ValueFile.Write(In("crashes"), value == 0 ? null : $"{value}:{ReadState().LastNumber}");
    }

    internal DateTimeOffset LastCrashAt => File.GetLastWriteTimeUtc(In("crashes"));

    /// <summary>The highest segment number that earlier runs may have used. The backup may still have it.</summary>
    internal long LastEarlierSegment
    {
        get => ValueFile.ReadNumber(In("last-segment"));
        set => ValueFile.Write(In("last-segment"), $"{value}");
    }

    /// <summary>On a backup: the node whose checkpoints it takes, or null.</summary>
    internal string? Sender
    {
        get => ValueFile.Read(In("sender"));
        set => ValueFile.Write(In("sender"), value);
    }

    /// <summary>The crashes since a checkpoint, as "CHECKPOINT:PID,-PID", or null. A minus marks a kill.</summary>
    internal string? CrashedProcesses
    {
        get => ValueFile.Read(In("crashed-processes"));
        set => ValueFile.Write(In("crashed-processes"), value);
    }

    /// <summary>
    /// True only if it is certain that this run of a service has told nobody anything: its doors have released no byte,
    /// and no command has joined it.
    /// </summary>
    internal bool IsSilent
    {
        get => File.Exists(In("silent"));
        set => ValueFile.Write(In("silent"), value ? "true" : null);
    }

    /// <summary>On a backup: whether the primary's program has talked to the outside without a door.</summary>
    internal bool PrimaryTalksWithoutDoor
    {
        get => File.Exists(In("without-door"));
        set => ValueFile.Write(In("without-door"), value ? "true" : null);
    }

    /// <summary>If true, the launcher ends all processes when the first one fails (launcher/init.c).</summary>
    internal void NoteSupervised(bool isSupervised)
    {
        if (isSupervised)
        {
            File.WriteAllBytes(In("supervised"), []);
        }
        else
        {
            File.Delete(In("supervised"));
        }
    }

    /// <summary>Durably discards all checkpoints, including those in doubt.</summary>
    internal void RemoveJournal() => DurableFile.Delete(In("journal"));
}
