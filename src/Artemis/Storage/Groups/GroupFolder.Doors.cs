namespace Ccr.Artemis;

/// <content>What a group with doors or a witness has in its directory.</content>
public sealed partial class GroupFolder
{
    /// <summary>The ID of the group's door process, or null.</summary>
    internal int? Door => ReadProcess(In("door"));

    /// <summary>Where the namespace agent of the group's own network listens.</summary>
    internal string NetworkSocket => In("network.sock");

    internal string DoorSocket => In("door.sock");

    internal string DoorFigures => In("door.json");

    /// <summary>Connections that the doors had on a machine that is lost, one a line.</summary>
    internal string LostClients => In("callers");

    internal string PairingFile => In("pairing");

    /// <summary>On a backup: a checkpoint that the primary had released, and that was missing here. Or 0.</summary>
    internal long MissedCheckpoint
    {
        get => ValueFile.ReadNumber(In("missed"));
        set => ValueFile.Write(In("missed"), value == 0 ? null : $"{value}");
    }

    /// <summary>The program has ended by itself, and answers have left that no checkpoint covers.</summary>
    internal bool HasEnded => File.Exists(In("ended"));

    /// <summary>
    /// Lets the program start here without asking the witness. Call it only if the program runs nowhere else.
    /// </summary>
    /// <exception cref="IOException">The group is being served.</exception>
    internal void ForgetPairing()
    {
        using (TakeLock())
        {
            DurableFile.Delete(PairingFile);
        }
    }

    internal void NoteEnded(bool hasEnded)
    {
        if (hasEnded)
        {
            DurableFile.Replace(In("ended"), []);
        }
        else
        {
            DurableFile.Delete(In("ended"));
        }
    }

    /// <summary>Claims the group's doors for this process until the result is disposed of.</summary>
    /// <exception cref="IOException">Another process serves them.</exception>
    internal IDisposable ClaimDoor()
    {
        FileStream claim;
        try
        {
            claim = new FileStream(In("door.lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException e) when (e is not DirectoryNotFoundException && !DiskFailure.Means(e))
        {
            throw new IOException($"The doors of '{Name}' are already served by process {Door}.", e);
        }

        File.Delete(DoorFigures);
        WriteProcess(In("door"), Environment.ProcessId);
        return claim;
    }
}
