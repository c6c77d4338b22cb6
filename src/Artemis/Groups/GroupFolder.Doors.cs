namespace Ccr.Artemis;

/// <content>What a group with doors or a witness has in its folder.</content>
public sealed partial class GroupFolder
{
    /// <summary>The process that serves the group's doors now, or null.</summary>
    public int? Door => ReadProcess(In("door"));

    /// <summary>Where the porter of the group's own network listens.</summary>
    internal string NetworkSocket => In("network.sock");

    internal string DoorSocket => In("door.sock");

    internal string DoorFigures => In("door.json");

    /// <summary>Connections that the doors had on a machine that is lost, one a line.</summary>
    internal string LostCallers => In("callers");

    internal string PairingFile => In("pairing");

    /// <summary>The program has ended by itself, and answers have left that no checkpoint covers.</summary>
    internal bool HasEnded => File.Exists(In("ended"));

    /// <summary>The user knows that the program runs nowhere else: no witness has to allow it here.</summary>
    /// <exception cref="IOException">Somebody serves the group.</exception>
    public void ForgetPairing()
    {
        using (Claim())
        {
            Pairing.Forget(this);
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
            File.Delete(In("ended"));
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
        catch (IOException e) when (e is not DirectoryNotFoundException)
        {
            throw new IOException($"The doors of '{Name}' are served by process {Door} already.", e);
        }

        File.Delete(DoorFigures);
        WriteProcess(In("door"), Environment.ProcessId);
        return claim;
    }
}
