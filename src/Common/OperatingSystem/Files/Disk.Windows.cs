using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

internal static partial class Disk
{
    [SupportedOSPlatform("windows")]
    private static class OnWindows
    {
        private const int ReplaceExisting = 1, WriteThrough = 8;
        private const int AllocationKind = 5, RemoteKind = 13, RemoteOctets = 180;

        internal static SafeFileHandle? Open(string path, out SystemError error) =>
            Win32.Open(path, Win32.ReadAll | Win32.WriteAll, Win32.OpenOrMake, Win32.FollowsLinks, out error);

        /// <summary>Content, length and the disk's own cache.</summary>
        internal static SystemError Force(SafeFileHandle file) => Win32.Result(Win32.FlushFileBuffers(file));

        /// <summary>
        /// It returns when the new name is on the disk. The first way takes the name also from a file that somebody has
        /// open; not every Windows knows it.
        /// </summary>
        internal static SystemError Rename(string from, string to) =>
            Win32.WithRetries(() => TryRename(Win32.OfAnyLength(from), Win32.OfAnyLength(to)));

        private static SystemError TryRename(string from, string to)
        {
            using (SafeFileHandle? file = Win32.Open(
                from, Win32.Delete, Win32.OpenIt, Win32.LinkItself | Win32.WriteThrough, out SystemError error))
            {
                if (file is null)
                {
                    return error;
                }

                if (Win32.Rename(file, to))
                {
                    return default;
                }
            }

            return Win32.Result(Win32.MoveFile(from, to, ReplaceExisting | WriteThrough));
        }

        /// <summary>The file system gives it back when the file is closed: it holds as long as this process.</summary>
        internal static unsafe SystemError Reserve(SafeFileHandle file, long octets)
        {
            // A sparse or compressed file has less space than length; asking for less than its length would cut it.
            long room = Math.Max(octets, RandomAccess.GetLength(file));
            return Win32.Result(Win32.SetFileInformationByHandle(file, AllocationKind, &room, sizeof(long)));
        }

        /// <summary>NTFS and ReFS alone promise that names are durable once their folder was forced.</summary>
        internal static unsafe string? WhyVolatile(string path)
        {
            using SafeFileHandle folder = Folder.Open(path);
            byte* remote = stackalloc byte[RemoteOctets];
            if (Win32.GetFileInformationByHandleEx(folder, RemoteKind, remote, RemoteOctets))
            {
                return "is on another machine: flushed data may be lost with that machine";
            }

            const int Room = 64;
            char* kind = stackalloc char[Room];
            string name = Win32.GetVolumeInformationByHandle(folder, 0, 0, 0, 0, 0, kind, Room)
                ? new string(kind)
                : "an unknown file system";
            return name is "NTFS" or "ReFS"
                ? null
                : $"is on {name}: only NTFS and ReFS keep flushed data after a crash";
        }
    }
}
