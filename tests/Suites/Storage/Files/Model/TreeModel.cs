using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Files.Tests.Model;

/// <summary>A transaction of the model.</summary>
internal sealed class ModelTransaction(AtomicActionId id)
{
    internal AtomicActionId Id { get; } = id;

    /// <summary>Its locks by path. True is exclusive.</summary>
    internal Dictionary<string, bool> Locks { get; } = [];

    /// <summary>The new content of its files. Null is a deleted file.</summary>
    internal Dictionary<string, byte[]?> Changes { get; } = [];

    /// <summary>The parts of its last call that it has not sent yet.</summary>
    internal Queue<FilesRequest> Unsent { get; } = [];

    internal bool IsPrepared { get; set; }
}

/// <summary>A directory tree with transactions, as plainly as it can be written. Every call is one step.</summary>
internal sealed class TreeModel
{
    /// <summary>The committed files.</summary>
    internal Dictionary<string, byte[]> Files { get; } = [];

    /// <summary>The directories of committed files. A deleted file leaves its directories.</summary>
    internal HashSet<string> Directories { get; } = [];

    internal List<ModelTransaction> Open { get; } = [];

    /// <summary>The directories that prepared transactions have made or need.</summary>
    internal IEnumerable<string> PreparedDirectories =>
        Open.Where(one => one.IsPrepared).SelectMany(NewFilesOf).SelectMany(DirectoriesOf);

    internal static IEnumerable<string> DirectoriesOf(string path) =>
        Enumerable.Range(0, path.Length).Where(at => path[at] == '/').Select(at => path[..at]);

    internal static bool IsExclusive(FileOperation call) => call is not ReadFile { ForUpdate: false };

    internal static bool IsSame(byte[]? left, byte[]? right) =>
        left is null || right is null ? left == right : left.AsSpan().SequenceEqual(right);

    internal byte[]? View(ModelTransaction asker, string path) =>
        asker.Changes.TryGetValue(path, out byte[]? changed) ? changed : Files.GetValueOrDefault(path);

    /// <summary>The paths whose content would differ after the commit.</summary>
    internal IEnumerable<string> ChangedBy(ModelTransaction one) =>
        one.Changes.Keys.Where(path => !IsSame(one.Changes[path], Files.GetValueOrDefault(path)));

    /// <summary>The transactions that the call has to wait for, the holders of its file first.</summary>
    internal List<ModelTransaction> Blockers(ModelTransaction asker, string path, FileOperation call)
    {
        List<ModelTransaction> holders =
        [
            .. Open.Where(other => other != asker && other.Locks.TryGetValue(path, out bool isExclusive)
                && (isExclusive || IsExclusive(call))),
        ];
        bool creates = call is ReplaceFile && View(asker, path) is null
            && (holders.Count > 0 || !IsRejectedByLock(asker, path, call));
        return [.. holders.Union(Open.Where(other => creates && other != asker && IsRival(other, path)))];
    }

    /// <summary>Does a call that nobody blocks. Returns why it is rejected, or null.</summary>
    internal RefusalCode? Do(ModelTransaction asker, string path, FileOperation call)
    {
        if (IsRejectedByLock(asker, path, call))
        {
            return RefusalCode.NotPermitted;
        }

        asker.Locks[path] = asker.Locks.GetValueOrDefault(path) || IsExclusive(call);
        byte[]? before = View(asker, path);
        return call switch
        {
            ReadFile => null,
            ReplaceFile when before is null && (IsImpossible(path) || IsRival(asker, path)) => RefusalCode.NotPermitted,
            ReplaceFile replace => Put(asker, path, [], 0, replace.Content),
            _ when before is null => RefusalCode.Resource,
            WriteFile { Offset: < 0 } => RefusalCode.ProtocolError,
            WriteFile write => Put(asker, path, before, write.Offset, write.Content),
            AppendFile append => Put(asker, path, before, before.Length, append.Content),
            _ => Set(asker, path, null),
        };
    }

    /// <summary>True if the transaction creates a file above or below the path.</summary>
    internal bool IsRival(ModelTransaction one, string path) =>
        NewFilesOf(one).Any(name => DirectoriesOf(name).Contains(path) || DirectoriesOf(path).Contains(name));

    internal void End(ModelTransaction one, bool commits)
    {
        foreach ((string path, byte[]? content) in commits ? one.Changes : [])
        {
            Files.Remove(path);
            if (content is not null)
            {
                Files[path] = content;
                Directories.UnionWith(DirectoriesOf(path));
            }
        }

        Open.Remove(one);
    }

    /// <summary>Only prepared transactions outlive the Server, with the locks of the files that they change.</summary>
    internal void Restart()
    {
        Open.RemoveAll(one => !one.IsPrepared);
        foreach (ModelTransaction one in Open)
        {
            foreach (string path in one.Locks.Keys.Except(ChangedBy(one)).ToList())
            {
                one.Locks.Remove(path);
                one.Changes.Remove(path);
            }
        }
    }

    private static RefusalCode? Put(
        ModelTransaction asker, string path, byte[] before, long offset, ReadOnlyMemory<byte> content)
    {
        long length = Math.Max(before.Length, offset + content.Length);
        if (length > FileLimits.BranchOctetsMax)
        {
            return RefusalCode.Limit;
        }

        byte[] after = new byte[length];
        before.CopyTo(after, 0);
        content.CopyTo(after.AsMemory((int)offset));
        return Set(asker, path, after);
    }

    private static RefusalCode? Set(ModelTransaction asker, string path, byte[]? content)
    {
        asker.Changes[path] = content;
        return null;
    }

    private IEnumerable<string> NewFilesOf(ModelTransaction one) =>
        one.Changes.Keys.Where(path => one.Changes[path] is not null && !Files.ContainsKey(path));

    private bool IsImpossible(string path) =>
        Directories.Concat(PreparedDirectories).Contains(path) || DirectoriesOf(path).Any(Files.ContainsKey);

    /// <summary>The first lock of a path looks at the disk, and so does an upgrade.</summary>
    private bool IsRejectedByLock(ModelTransaction asker, string path, FileOperation call) => IsImpossible(path)
        && (IsExclusive(call) ? !asker.Locks.GetValueOrDefault(path) : !Open.Any(one => one.Locks.ContainsKey(path)));
}
