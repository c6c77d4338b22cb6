using System.Buffers.Binary;
using Ccr.AtomicActionLog.Storage;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActionLog;

/// <summary>The directory's side of a log that moves to a cluster and back (ADR 0027).</summary>
internal static class LogTransfer
{
    private const int StartsBytesMax = 6 << 10;

    /// <summary>The latest starts, with their offset. A peer that has seen no later one still asks for them.</summary>
    public static byte[] StartsOf(string directory)
    {
        byte[] all = File.ReadAllBytes(new LogFiles(directory, SystemDisk.Instance).Starts);
        int offset = Math.Max(0, all.Length - StartsBytesMax);
        byte[] latest = [.. new byte[sizeof(int)], .. all.AsSpan(offset)];
        BinaryPrimitives.WriteInt32BigEndian(latest, offset);
        return latest;
    }

    /// <summary>Keeps the log's files under another name, which no manager opens.</summary>
    public static void MoveAside(string directory)
    {
        Directory.Move(directory, $"{directory}.old-{DateTime.UtcNow:yyyyMMdd-HHmmss-fff}");
        Folder.Force(Path.GetDirectoryName(directory)!);
    }

    /// <summary>Continues a log in an empty directory. It appears there as a whole.</summary>
    public static void Create(string directory, ManagerIdentity last, IEnumerable<LogContent> live, byte[]? starts)
    {
        string fresh = directory + ".new";
        if (Directory.Exists(fresh))
        {
            Directory.Delete(fresh, recursive: true);
        }

        using (FasterAtomicActionLog log = FasterAtomicActionLog.Open(
            new LogOptions
            {
                Directory = fresh,
                Node = last.Node,
                NewIdentity = last.Log,
                FirstEpoch = last.Epoch + 1,
            }))
        {
            live.ToList().ForEach(log.Append);
            log.Force();
        }

        if (starts is not null)
        {
            using IDiskFile file = SystemDisk.Instance.Open(new LogFiles(fresh, SystemDisk.Instance).Starts);
            file.Write(starts.AsSpan(sizeof(int)), BinaryPrimitives.ReadInt32BigEndian(starts));
            file.Sync();
        }

        Directory.GetFiles(fresh).Prepend(fresh).ToList().ForEach(path => FileOwner.TakeFromFolder(path));
        Directory.Delete(directory, recursive: true);
        Directory.Move(fresh, directory);
        Folder.Force(Path.GetDirectoryName(directory)!);
    }
}
