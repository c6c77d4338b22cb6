using Ccr.FileServer.Redo;
using Ccr.Resources.Files.Tests.Support;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Storage.Tests.Files.Support;

/// <summary>
/// The disk below served files that exist already. The real files stand for the system's cache. As on Linux, a flush
/// that fails leaves its pages in the cache, and marks them as clean.
/// </summary>
internal sealed class CachedDisk : FileWriter
{
    private const int Page = 4_096;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (byte[] Content, HashSet<int> Dirty)> _files = [];

    /// <summary>The next flush fails.</summary>
    internal bool FailsOnce { get; set; }

    /// <summary>Gives a file a content that is on the disk.</summary>
    internal void Put(Workbench bench, string name, string content)
    {
        bench[name] = content;
        _files[name] = (System.Text.Encoding.UTF8.GetBytes(content), []);
    }

    /// <summary>The cache is lost. Each dirty page may have reached the disk. No store may be open.</summary>
    internal void Reboot(Workbench bench, Random random)
    {
        foreach (string name in _files.Keys.ToList())
        {
            string path = Path.Combine(bench.Root, name);
            _files[name].Dirty.RemoveWhere(_ => random.Next(2) == 0);
            WriteBack(name, File.ReadAllBytes(path));
            File.WriteAllBytes(path, _files[name].Content);
            File.SetLastWriteTimeUtc(path, DateTime.UtcNow.AddMinutes(-1));
        }

        bench.Booted = DateTimeOffset.UtcNow;
    }

    internal override void WriteAt(SafeFileHandle file, long offset, ReadOnlySpan<byte> octets, string name)
    {
        base.WriteAt(file, offset, octets, name);
        for (long at = offset / Page * Page; at < offset + octets.Length; at += Page)
        {
            _files[Path.GetFileName(name)].Dirty.Add((int)at);
        }
    }

    internal override void Force(SafeFileHandle file, string name)
    {
        lock (_gate)
        {
            if (FailsOnce)
            {
                FailsOnce = false;
                _files[name].Dirty.Clear();
                throw new ForceFailedException("The pool of the volume is full.");
            }

            WriteBack(name, Disk.ReadAll(file));
        }
    }

    private void WriteBack(string name, byte[] cached)
    {
        (byte[] content, HashSet<int> dirty) = _files[name];
        Array.Resize(ref content, cached.Length);
        foreach (int at in dirty.Where(at => at < cached.Length))
        {
            cached.AsSpan(at, Math.Min(Page, cached.Length - at)).CopyTo(content.AsSpan(at));
        }

        _files[name] = (content, []);
    }
}
