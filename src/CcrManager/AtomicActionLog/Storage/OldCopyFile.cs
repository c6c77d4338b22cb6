using System.Text;
using Ccr.AtomicActions.Contract;

namespace Ccr.AtomicActionLog.Storage;

/// <summary>
/// What an old copy of a log leaves in its directory when somebody has shown that it is one (SEM-6): from then on no
/// start has to find that out again.
/// </summary>
internal static class OldCopyFile
{
    /// <summary>Keeps it; where the disk does not, the next start will be told again.</summary>
    internal static void Write(LogFiles files, string why)
    {
        using (IDiskFile file = files.Disk.Open(files.OldCopy))
        {
            byte[] octets = Encoding.UTF8.GetBytes(why + "\n");
            file.SetLength(octets.Length);
            file.Write(octets, 0);
            file.Sync();
        }

        files.Disk.SyncDirectory(files.Root);
    }

    /// <summary>Refuses to start with such a copy.</summary>
    /// <exception cref="LogFailedException">This is one; the message says how it was found, and what to do.</exception>
    internal static void Refuse(LogFiles files)
    {
        if (files.Disk.Exists(files.OldCopy))
        {
            throw new LogFailedException(
                $"The log in '{files.Root}' is an old copy, and is not used again: "
                + $"{Encoding.UTF8.GetString(files.Disk.ReadAll(files.OldCopy)).Trim()} Start the node on its newest "
                + "log. If that log is lost, run 'ccrctl node new-log --data DIR' for this directory. Nothing was "
            + "changed.");
        }
    }
}
