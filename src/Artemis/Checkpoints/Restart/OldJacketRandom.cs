using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// A jacket of release 0.4.0 or earlier restores the key of the vDSO's getrandom as ordinary memory. Random bytes would
/// then repeat after a restart or a fork. Such a checkpoint does not say which page has the key. So its plan gets no
/// vDSO hash, and the jacket turns the vDSO's functions into system calls, as it does under another kernel.
/// </summary>
/// <param name="root">Where this process sees the root directory of the restored ones.</param>
internal sealed class OldJacketRandom(string root)
{
    private const int HashBytes = 16, ChunkBytes = 1 << 16;

    private readonly Dictionary<string, bool> _searched = [];

    /// <summary>Code finds the function by this name. Other programs keep their fast clocks.</summary>
    private static ReadOnlySpan<byte> Symbol => "__vdso_getrandom"u8;

    /// <param name="head">The header of one process, with the paths that its files have now.</param>
    internal byte[] Edit(byte[] head)
    {
        if (ProcessResources.Of(head) is { HasAllAttributes: true })
        {
            return head;
        }

        SlabView view = new(head);
        RegionBody[] regions = view.Regions.ToArray();
        RegionBody vdso = Array.Find(regions, region => region.Kind.HasFlag(RegionKind.Vdso));
        if (vdso.End == 0 || !regions.Any(region => MayCallGetrandom(region, head)))
        {
            return head;
        }

        // Each release's process_state has the vDSO's start, end and hash in a row.
        byte[] range = [.. BitConverter.GetBytes(vdso.Start), .. BitConverter.GetBytes(vdso.End)];
        int at = view[Section.Process].IndexOf(range);
        if (at < 0)
        {
            return head; // the jacket has not found the vDSO, and would patch nothing
        }

        byte[] edited = [.. head];
        Array.Clear(edited, (int)view.Head.Sections[(int)Section.Process].Offset + at + range.Length, HashBytes);
        return edited;
    }

    private static bool MayContainSymbol(string path)
    {
        try
        {
            using SafeFileHandle file = Libc.OpenWithoutLock(path, Libc.OpenReadOnly, 0);
            byte[] chunk = new byte[ChunkBytes + Symbol.Length];
            for (long at = 0, length = RandomAccess.GetLength(file); at < length; at += ChunkBytes)
            {
                if (chunk.AsSpan(0, FileRanges.Fill(file, chunk, at)).IndexOf(Symbol) >= 0)
                {
                    return true;
                }
            }

            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }

    private bool MayCallGetrandom(RegionBody code, byte[] head)
    {
        if (!code.IsExecutable || code.Inode == 0 || (code.Kind & (RegionKind.Jacket | RegionKind.Shared)) != 0)
        {
            return false;
        }

        // A deleted file cannot be searched. It may be a loader that an upgrade has replaced.
        string path = root + new SlabView(head).Text(code.Path);
        return !NamedResources.IsOfFile(code)
            || (_searched.TryGetValue(path, out bool found) ? found : _searched[path] = MayContainSymbol(path));
    }
}
