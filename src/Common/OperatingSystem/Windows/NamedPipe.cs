using System.IO.Pipes;
using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>
/// Both ends of a named pipe. The base library's own let other machines in, and hold a thread while they wait for a
/// pipe that is not there.
/// </summary>
[SupportedOSPlatform("windows")]
internal static unsafe class NamedPipe
{
    private const string Prefix = @"\\.\pipe\";
    private const int BufferOctets = 64 << 10; // without one, a write waits for its reader
    private const int AnyNumber = 255;
    private const uint BothWays = 3, First = 0x8_0000, Overlapped = 0x4000_0000, ThisMachineAlone = 8;
    private const uint TellsWhoButLendsNoRights = 0x11_0000; // SECURITY_SQOS_PRESENT, SECURITY_IDENTIFICATION
    private const PipeAccessRights Use = PipeAccessRights.ReadWrite | PipeAccessRights.Synchronize;

    /// <summary>The owner of the pipes that this process makes. No other user can make one with that owner.</summary>
    internal static SecurityIdentifier Owner => Sids.Of(WindowsUser.Own.Id);

    /// <summary>A place for one client: this user, an administrator, or a member of the group.</summary>
    internal static NamedPipeServerStream Make(string name, SecurityIdentifier? group, bool isFirst)
    {
        PipeSecurity list = new();
        list.SetOwner(Owner);
        foreach (SecurityIdentifier one in (SecurityIdentifier[])[Owner, Sids.LocalSystem, Sids.Administrators])
        {
            list.AddAccessRule(new PipeAccessRule(one, PipeAccessRights.FullControl, AccessControlType.Allow));
        }

        if (group is not null)
        {
            list.AddAccessRule(new PipeAccessRule(group, Use, AccessControlType.Allow)); // but not to listen here
        }

        fixed (byte* descriptor = list.GetSecurityDescriptorBinaryForm())
        {
            Win32.SecurityAttributes rights = new()
            {
                Octets = sizeof(Win32.SecurityAttributes),
                Descriptor = descriptor,
            };
            SafePipeHandle pipe = Win32.CreateNamedPipe(
                Prefix + name, BothWays | Overlapped | (isFirst ? First : 0), ThisMachineAlone, AnyNumber,
                BufferOctets, BufferOctets, 0, &rights);
            return pipe.IsInvalid
                ? throw SystemError.Last.As("A named pipe cannot be created")
                : new NamedPipeServerStream(PipeDirection.InOut, isAsync: true, isConnected: false, pipe);
        }
    }

    /// <summary>Connects without waiting; null: the error says why not.</summary>
    internal static NamedPipeClientStream? Open(string name, out SystemError error)
    {
        SafePipeHandle pipe = Win32.OpenPipe(
            Prefix + name, (uint)Use, 0, 0, Win32.OpenIt, Overlapped | TellsWhoButLendsNoRights, 0);
        error = Win32.Result(!pipe.IsInvalid);
        return pipe.IsInvalid
            ? null
            : new NamedPipeClientStream(PipeDirection.InOut, isAsync: true, pipe);
    }
}
