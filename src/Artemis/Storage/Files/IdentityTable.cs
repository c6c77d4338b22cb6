using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>What stat reports of a file, and no restart can set.</summary>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct FileIdentity(FileKey Key, long ChangedNs, long BornNs)
{
    internal static FileIdentity Of(FileState file) => new(file.Key, file.ChangedNs, file.Id.BornNs);
}

/// <summary>
/// Translates the identities of this machine's files into those that the program knows (jacket/before/identity.h). No
/// two files get the same numbers, including files that are created later. Each checkpoint contains the table that was
/// in use, and a restart derives the next one from that.
/// </summary>
internal sealed class IdentityTable
{
    internal const string FileName = "identities";

    private const int Version = 1;

    /// <summary>Above the inode numbers that file systems give out, and still exact in JavaScript.</summary>
    private const ulong Substitutes = 1ul << 52, SubstituteStep = 1ul << 40;

    private readonly Dictionary<ulong, ulong> _devices = [];
    private readonly Dictionary<FileKey, Translation> _files = [];
    private readonly HashSet<FileKey> _shown = [];

    /// <summary>The table that was in use at a checkpoint. It is empty before the first restart.</summary>
    internal static IdentityTable Of(CheckpointImage image, SegmentStore segments)
    {
        IdentityTable table = new();
        using BinaryReader? reader = AttachedFile.Open(
            image.Files.Values.FirstOrDefault(one => one.IsManifest && Path.GetFileName(one.Version.Path) == FileName),
            segments);
        if (reader is not null)
        {
            reader.RequireVersion(Version);
            (int devices, long files, _) = (reader.ReadInt32(), reader.ReadInt64(), reader.ReadInt64());
            Translation[] all = new Translation[devices + files];
            reader.BaseStream.ReadExactly(MemoryMarshal.AsBytes(all.AsSpan()));
            Array.ForEach(all[..devices], one => table._devices[one.Real.Key.Device] = one.Shown.Key.Device);
            Array.ForEach(all[devices..], one => table._files[one.Real.Key] = one);
        }

        return table;
    }

    /// <summary>The table that is in use, if any, as a file of a checkpoint.</summary>
    internal static CapturedFile[] Capture(GroupFolder folder, CheckpointImage? before, FileReader reader) =>
        folder.UndoLog.Identities is var path && FileState.Under(path) is { } state
            ? [DirectoryCapture.ReadOne(path, state, CaptureFlags.Unlinked | CaptureFlags.Manifest, before, reader)]
            : [];

    /// <summary>What the program sees of a file.</summary>
    internal FileIdentity Shown(FileIdentity real) => _files.TryGetValue(real.Key, out Translation file)
        ? new(
            file.Shown.Key, real.ChangedNs == file.Real.ChangedNs ? file.Shown.ChangedNs : real.ChangedNs,
            real.BornNs == file.Real.BornNs ? file.Shown.BornNs : real.BornNs)
        : real with { Key = OnShownDevice(real.Key) };

    /// <summary>In a conflict, the file that was added first wins.</summary>
    /// <param name="real">The file here.</param>
    /// <param name="shown">What the program knows it as.</param>
    /// <param name="isInPlace">Whether it is at its old path. Its whole file system then gets the old device.</param>
    internal void Add(FileIdentity real, FileIdentity shown, bool isInPlace)
    {
        if (!_files.ContainsKey(real.Key) && _shown.Add(shown.Key))
        {
            _files[real.Key] = new Translation(real, shown);
            if (isInPlace && !_devices.ContainsValue(shown.Key.Device))
            {
                _devices.TryAdd(real.Key.Device, shown.Key.Device);
            }
        }
    }

    /// <summary>Gives other numbers to the devices and files whose own are taken now.</summary>
    internal void ResolveCollisions()
    {
        foreach ((ulong taken, ulong free) in
            _devices.Values.Except(_devices.Keys).Zip(_devices.Keys.Except(_devices.Values)).ToArray())
        {
            _devices[taken] = free;
        }

        Dictionary<ulong, ulong> realDevices = _devices.ToDictionary(one => one.Value, one => one.Key);
        foreach (FileKey taken in _shown.ToArray())
        {
            FileKey real = taken with { Device = realDevices.GetValueOrDefault(taken.Device, taken.Device) };
            for (ulong inode = taken.Inode | Substitutes; !_files.ContainsKey(real); inode += SubstituteStep)
            {
                Add(new(real, 0, 0), new(taken with { Inode = inode }, 0, 0), isInPlace: false);
            }
        }
    }

    /// <summary>Leaves no file if nothing needs a translation. A restart after a crash writes it again.</summary>
    internal void Write(string path)
    {
        Translation[] devices = [.. _devices.Where(one => one.Key != one.Value)
            .Select(one => new Translation(new(new(one.Key, 0), 0, 0), new(new(one.Value, 0), 0, 0)))];
        Translation[] files = [.. _files.Values
            .Where(one => one.Shown != one.Real with { Key = OnShownDevice(one.Real.Key) })
            .OrderBy(one => one.Real.Key.Inode).ThenBy(one => one.Real.Key.Device)];
        File.Delete(path);
        if (devices.Length + files.Length > 0)
        {
            using BinaryWriter writer = new(File.Create(path));
            writer.Write(Version);
            writer.Write(devices.Length);
            writer.Write(files.LongLength);
            writer.Write(Random.Shared.NextInt64(1, long.MaxValue));
            writer.Write(MemoryMarshal.AsBytes(devices.AsSpan()));
            writer.Write(MemoryMarshal.AsBytes(files.AsSpan()));
        }
    }

    private FileKey OnShownDevice(FileKey real) =>
        real with { Device = _devices.GetValueOrDefault(real.Device, real.Device) };

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Translation(FileIdentity Real, FileIdentity Shown);
}
