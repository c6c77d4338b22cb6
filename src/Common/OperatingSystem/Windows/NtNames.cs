using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>
/// Names in a folder that is open. Only the calls below Win32 look for a name in the folder of a handle. They take the
/// name as it stands: what Win32 reads otherwise (CON, "a:b", a dot at the end) is refused before.
/// </summary>
[SupportedOSPlatform("windows")]
internal static unsafe partial class NtNames
{
    /// <summary>FILE_OPEN, FILE_CREATE and FILE_OPEN_IF.</summary>
    internal const uint OpenIt = 1, MakeIt = 2, OpenOrMakeIt = 3;

    /// <summary>FILE_DIRECTORY_FILE and FILE_NON_DIRECTORY_FILE.</summary>
    internal const uint Folder = 0x1, File = 0x40;

    /// <summary>FileRenameInformation and FileLinkInformation.</summary>
    internal const int Rename = 10, Link = 11;

    private const uint WriteThrough = 0x2, WaitsForEach = 0x20, LinkItself = 0x20_0000;
    private const uint IgnoreCase = 0x40, PlainFile = 0x80, ShareAll = 7;
    private const uint IsFolder = 0xC000_00BA, IsBeingDeleted = 0xC000_0056;
    private const int AttributesKind = 0, TagKind = 9, IdKind = 18, ReparseAttribute = 0x400;

    /// <summary>Opens or makes it. A symbolic link is not followed, and refused.</summary>
    internal static SafeFileHandle? Open(
        SafeFileHandle folder, string name, uint access, uint how, uint kind, out SystemError error)
    {
        SafeFileHandle? file = OpenAs(folder, name, access, how, kind | LinkItself, out error);
        if (file is null)
        {
            return null;
        }

        BasicFacts facts;
        error = Win32.Result(Win32.GetFileInformationByHandleEx(file, AttributesKind, &facts, sizeof(BasicFacts)));
        if (error.Number == 0 && (facts.Attributes & ReparseAttribute) == 0)
        {
            return file;
        }

        using (file)
        {
            return error.Number == 0 ? OpenData(file, folder, name, access, kind, out error) : null;
        }
    }

    /// <summary>Gives a file another name, or a second one.</summary>
    internal static SystemError Name(SafeFileHandle file, SafeFileHandle folder, string to, int kind, bool mayReplace)
    {
        byte[] wanted = Win32.NameInformation(to, folder.DangerousGetHandle(), mayReplace ? 1 : 0);
        nint* status = stackalloc nint[2];
        fixed (byte* start = wanted)
        {
            SystemError error = Result(NtSetInformationFile(file, status, start, wanted.Length, kind));
            GC.KeepAlive(folder);
            return error;
        }
    }

    /// <summary>Opens a reparse point that is no link again, so that its filter driver supplies the data.</summary>
    private static SafeFileHandle? OpenData(
        SafeFileHandle point, SafeFileHandle folder, string name, uint access, uint kind, out SystemError error)
    {
        uint* attributesAndTag = stackalloc uint[2];
        if (Win32.GetFileInformationByHandleEx(point, TagKind, attributesAndTag, 2 * sizeof(uint))
            && !ReparseTags.IsLink(attributesAndTag[1]))
        {
            // The name may have been given to a link meanwhile: it has to be the same file.
            SafeFileHandle? file = OpenAs(folder, name, access, OpenIt, kind, out error);
            if (file is null || (IdOf(point) is { } id && id == IdOf(file)))
            {
                return file;
            }

            file.Dispose();
        }

        error = new SystemError(Win32.IsLink);
        return null;
    }

    /// <summary>FILE_ID_INFO: the volume, and the two halves of the file's number.</summary>
    private static (ulong, ulong, ulong)? IdOf(SafeFileHandle file)
    {
        ulong* id = stackalloc ulong[3];
        return Win32.GetFileInformationByHandleEx(file, IdKind, id, 3 * sizeof(ulong)) ? (id[0], id[1], id[2]) : null;
    }

    private static SafeFileHandle? OpenAs(
        SafeFileHandle folder, string name, uint access, uint how, uint options, out SystemError error)
    {
        string plain = name == "." ? "" : name;
        fixed (char* start = plain)
        {
            ushort octets = checked((ushort)(plain.Length * sizeof(char)));
            UnicodeString text = new() { Octets = octets, Room = octets, Start = start };
            ObjectAttributes place = new()
            {
                Octets = sizeof(ObjectAttributes),
                Folder = folder.DangerousGetHandle(),
                Name = &text,
                Flags = IgnoreCase,
            };
            nint* status = stackalloc nint[2];
            error = Result(NtCreateFile(
                out nint file, access | Win32.ReadAttributes | Win32.Synchronize, &place, status, 0, PlainFile,
                ShareAll, how, options | WaitsForEach | WriteThrough, 0, 0));
            GC.KeepAlive(folder);
            return error.Number == 0 ? new SafeFileHandle(file, ownsHandle: true) : null;
        }
    }

    private static SystemError Result(int status) => new((uint)status switch
    {
        < 0x8000_0000 => 0,
        IsFolder => Win32.IsFolder,
        IsBeingDeleted => 2, // the name goes with the last one who has it open: it is gone
        _ => RtlNtStatusToDosError(status),
    });

    [LibraryImport("ntdll")]
    private static partial int NtCreateFile(
        out nint file, uint access, ObjectAttributes* place, nint* status, nint size, uint attributes, uint share,
        uint how, uint options, nint extended, uint extendedOctets);

    [LibraryImport("ntdll")]
    private static partial int NtSetInformationFile(
        SafeFileHandle file, nint* status, byte* wanted, int octets, int kind);

    [LibraryImport("ntdll")]
    private static partial int RtlNtStatusToDosError(int status);

    [StructLayout(LayoutKind.Sequential)]
    private struct UnicodeString
    {
        internal ushort Octets;
        internal ushort Room;
        internal char* Start;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct ObjectAttributes
    {
        internal int Octets;
        internal nint Folder;
        internal UnicodeString* Name;
        internal uint Flags;
        internal nint Security;
        internal nint Quality;
    }
}

/// <summary>FILE_BASIC_INFO: times in 100 ns since 1601.</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct BasicFacts
{
    internal long Born;
    internal long Used;
    internal long Written;
    internal long Changed;
    internal int Attributes;
}
