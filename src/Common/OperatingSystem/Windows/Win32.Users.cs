using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>Named pipes, and who is at the other end of one, or of a TCP connection.</summary>
internal static unsafe partial class Win32
{
    [LibraryImport("kernel32", EntryPoint = "CreateNamedPipeW", SetLastError = true,
        StringMarshalling = StringMarshalling.Utf16)]
    internal static partial SafePipeHandle CreateNamedPipe(
        string name, uint how, uint mode, int instances, int outOctets, int inOctets, int waitMs,
        SecurityAttributes* security);

    [LibraryImport("kernel32", EntryPoint = "CreateFileW", SetLastError = true,
        StringMarshalling = StringMarshalling.Utf16)]
    internal static partial SafePipeHandle OpenPipe(
        string name, uint access, uint share, nint security, uint how, uint flags, nint template);

    [LibraryImport("kernel32")]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool GetNamedPipeClientProcessId(SafePipeHandle pipe, out int process);

    [LibraryImport("kernel32")]
    internal static partial SafeProcessHandle OpenProcess(uint access, int isInherited, int process);

    [LibraryImport("advapi32")]
    internal static partial int ImpersonateNamedPipeClient(nint pipe);

    [LibraryImport("advapi32")]
    internal static partial int RevertToSelf();

    [LibraryImport("advapi32")]
    internal static partial int OpenThreadToken(nint thread, uint access, int asProcess, nint* token);

    [LibraryImport("advapi32")]
    internal static partial int OpenProcessToken(SafeProcessHandle process, uint access, nint* token);

    [LibraryImport("advapi32", EntryPoint = "LookupAccountSidW")]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool LookupAccountSid(
        nint machine, byte[] sid, char* name, ref int nameRoom, char* domain, ref int domainRoom, out int kind);

    [LibraryImport("advapi32", EntryPoint = "LookupAccountNameW", StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    internal static partial bool LookupAccountName(
        nint machine, string name, Span<byte> sid, ref int sidRoom, char* domain, ref int domainRoom, out int kind);

    [LibraryImport("iphlpapi")]
    internal static partial int GetExtendedTcpTable(
        Span<byte> table, ref int octets, int isSorted, int family, int kind, int reserved);

    [StructLayout(LayoutKind.Sequential)]
    internal struct SecurityAttributes
    {
        internal int Octets;
        internal byte* Descriptor;
        internal int IsInherited;
    }
}
