using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// The slabs of <see cref="CheckpointTaker"/>, one for each process slot. They are reused from checkpoint to
/// checkpoint. They lie on a tmpfs that is mounted only in the group's namespace (launcher/namespaces.c). So the kernel
/// frees them with the group and its server, however those end, and a jacket of any release can open them by a path.
/// </summary>
internal sealed class Slabs(GroupFolder folder) : IDisposable
{
    private const string Folder = "common/slabs";
    private const long FirstWarmBytes = 16L << 20;
    private const long OtherWarmBytes = 128L << 10; // there may be hundreds
    private const int SpareSlots = 8; // for children that come and go

    private readonly Dictionary<int, Slab> _slabs = [];
    private SafeFileHandle? _directory;

    private string OwnFolder => $"/proc/self/fd/{_directory!.DangerousGetHandle()}";

    internal Slab this[int slot] => _slabs.TryGetValue(slot, out Slab? slab) ? slab : _slabs[slot] = Create(slot);

    /// <summary>Call it before each pause. A restarted program has a new namespace, and gets new slabs.</summary>
    /// <param name="init">Process 1 of the namespace.</param>
    /// <exception cref="IOException">That process has ended, or there is no memory.</exception>
    internal void Prepare(int init)
    {
        // An absolute link would lead out of that namespace again.
        string path = $"/proc/{init}/root{NamedFiles.RealPath(folder.Root)}/{Folder}";
        if (_directory is null || FileState.Behind(path)?.Key != FileState.Behind(OwnFolder)?.Key)
        {
            Dispose();
            NamedFiles.MakeFolders(path); // the launcher of release 0.6.0 mounts only the directory above it
            _directory = Libc.OpenWithoutLock(path, Libc.OpenReadOnly | Libc.OpenDirectory, 0);
            Array.ForEach(Directory.GetFiles(OwnFolder), File.Delete); // those of a killed server
        }

        _ = this[MemberHead.FirstSlot];
    }

    /// <summary>Gives back the memory of processes that have ended.</summary>
    internal void KeepOnly(IEnumerable<int> slots)
    {
        foreach (int slot in _slabs.Keys.Except(slots).ToArray())
        {
            if (slot < SpareSlots)
            {
                _slabs[slot].Used(0, full: false);
            }
            else if (_slabs.Remove(slot, out Slab? slab))
            {
                slab.Dispose();
            }
        }
    }

    public void Dispose()
    {
        foreach (Slab slab in _slabs.Values)
        {
            slab.Dispose();
        }

        _slabs.Clear();
        _directory?.Dispose();
        _directory = null;
    }

    private Slab Create(int slot) => Slab.Create(
        $"{folder.Root}/{Folder}/{slot}", $"{OwnFolder}/{slot}",
        slot == MemberHead.FirstSlot ? FirstWarmBytes : OtherWarmBytes);
}
