using Ccr.Protocol;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Captures the files that the program has open for writing or mapped. <c>FrozenGroup</c> calls it during the pause.
/// </summary>
internal static class FileCapture
{
    /// <summary>
    /// A file that changed so shortly before it was read may have changed again within the same tick of the kernel's
    /// clock: its time of change says nothing.
    /// </summary>
    internal const long RacyNs = 50_000_000;

    /// <summary>The clock by which the kernel dates changes.</summary>
    internal static long NowNs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1_000_000;

    /// <summary>True when a file surely holds what it held at an earlier checkpoint.</summary>
    internal static bool IsAsBefore(FileVersion before, long size, long changedNs) =>
        before.Size == size && before.ChangedNs == changedNs
        && FileClock.IsOver(changedNs, before.CapturedAtNs - RacyNs);

    /// <summary>Looks at what may have changed since a checkpoint.</summary>
    /// <param name="pid">The program.</param>
    /// <param name="view">The slab's head.</param>
    /// <param name="before">The checkpoint that this one builds on, or null.</param>
    /// <param name="reader">Reads it.</param>
    internal static List<CapturedFile> Read(int pid, SlabView view, CheckpointImage? before, FileReader reader)
    {
        List<CapturedFile> files = [];
        HashSet<FileKey> seen = [];
        int index = 0;
        foreach (CaptureBody capture in view.Captures)
        {
            index++;
            FileKey key = new(capture.Device, capture.Inode);
            if (!seen.Add(key))
            {
                continue; // one file, mapped and open, or open twice under two names
            }

            string path = view.Text(capture.Path);
            string name = capture.Descriptor >= 0 ? $"/proc/{pid}/fd/{capture.Descriptor}" : path;
            files.Add(Look(name, capture, path, index, before?.Files.GetValueOrDefault(key), reader));
        }

        return files;
    }

    /// <summary>A file that has not changed is not even opened: a program may have thousands.</summary>
    private static CapturedFile Look(
        string name, CaptureBody capture, string path, int index, FileImage? image, FileReader reader)
    {
        FileVersion? before = image?.Version;
        CapturedFile? same = before is not null && FileState.Behind(name) is { } state
            && state.Id.Inode == capture.Inode && IsAsBefore(before, state.Size, state.ChangedNs)
            && IsDated(reader.Systems, state.Device, name, before.Flags, capture.Flags)
                ? Captured(capture, path, index, state, before.CapturedAtNs)
                : null;
        return same ?? ReadOne(name, capture, path, index, image, reader);
    }

    private static CapturedFile ReadOne(
        string name, CaptureBody capture, string path, int index, FileImage? image, FileReader reader)
    {
        long now = NowNs;
        SafeFileHandle file = Open(name, path);
        FileState state = FileState.Of(file) ?? throw Libc.Error($"'{path}' could not be examined", Libc.LastError);
        if (state.Id.Inode != capture.Inode)
        {
            file.Dispose();
            throw new IOException($"'{path}' is not the file that the program has open: it was replaced.");
        }

        CapturedFile captured = Captured(capture, path, index, state, now);
        reader.Take(file, state, captured, image);
        return captured;
    }

    private static CapturedFile Captured(
        CaptureBody capture, string path, int index, FileState state, long capturedAtNs) => new()
        {
            Opened = state,
            Version = new FileVersion
            {
                Key = new FileKey(capture.Device, capture.Inode),
                Path = path,
                Size = state.Size,
                ChangedNs = state.ChangedNs,
                CapturedAtNs = capturedAtNs,
                Mode = capture.Mode,
                Flags = capture.Flags,
                Capture = index,
                Changed = [],
            },
        };

    /// <summary>True when every write to a file since a checkpoint has changed its time.</summary>
    /// <param name="systems">Knows its file system.</param>
    /// <param name="device">That, as in st_dev.</param>
    /// <param name="name">A name of the file.</param>
    /// <param name="then">What it was at that checkpoint.</param>
    /// <param name="now">What it is now: one that was mapped since is dated by the first write.</param>
    internal static bool IsDated(
        FileSystems systems, ulong device, string name, CaptureFlags then, CaptureFlags now) =>
        IsDatedFrom(then) && systems.DateChanges(device, name, (then | now).HasFlag(CaptureFlags.Mapped));

    /// <summary>True when writes through a mapping change the time from that checkpoint on, or there is none.</summary>
    internal static bool IsDatedFrom(CaptureFlags flags) =>
        !flags.HasFlag(CaptureFlags.Mapped) || flags.HasFlag(CaptureFlags.Dated);

    internal static SafeFileHandle Open(string name, string path)
    {
        try
        {
            return Libc.OpenWithoutLock(name, Libc.OpenReadOnly, 0);
        }
        catch (IOException e)
        {
            throw new IOException(
                $"'{path}', which the program writes, cannot be read ({Printable.Clause(e.Message)}). A checkpoint "
                + "cannot be restored without its content.", e);
        }
    }
}
