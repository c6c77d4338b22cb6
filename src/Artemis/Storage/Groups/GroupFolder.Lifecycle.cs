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
    internal string StatusFile => In("status.json");

    internal string ControlSocket => In("control.sock");

    /// <summary>Null while the program runs, and after a crash.</summary>
    internal ProgramEnd? LastEnd
    {
        get => Enum.TryParse(ValueFile.Read(In("last-end")), out ProgramEnd end) ? end : null;
        set
        {
            if (value is null)
            {
                File.Delete(In("last-end"));
            }
            else
            {
                ValueFile.Write(In("last-end"), $"{value}");
            }
        }
    }

    /// <summary>The highest segment number that earlier runs may have used. The backup may still have it.</summary>
    internal long LastEarlierSegment
    {
        get => long.TryParse(ValueFile.Read(In("last-segment")), CultureInfo.InvariantCulture, out long id) ? id : 0;
        set => ValueFile.Write(In("last-segment"), $"{value}");
    }

    /// <summary>Durably discards all checkpoints, including those in doubt.</summary>
    internal void RemoveJournal()
    {
        File.Delete(In("journal"));
        Folder.Force(Root);
    }
}
