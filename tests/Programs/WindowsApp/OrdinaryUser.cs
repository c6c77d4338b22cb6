using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Security.Principal;

namespace Ccr.WindowsApp;

/// <summary>Wine's one user is an administrator: this runs a program without that group, as UAC does.</summary>
internal static unsafe partial class OrdinaryUser
{
    private const int StartupWords = 13, WithoutPrivileges = 1;

    /// <summary>Its exit code.</summary>
    public static int Run(string commandLine)
    {
        using WindowsIdentity me = WindowsIdentity.GetCurrent();
        byte[] administrators = new byte[SecurityIdentifier.MaxBinaryLength];
        new SecurityIdentifier(WellKnownSidType.BuiltinAdministratorsSid, null).GetBinaryForm(administrators, 0);
        nint[] startup = new nint[StartupWords], made = new nint[3]; // STARTUPINFOW, PROCESS_INFORMATION
        startup[0] = StartupWords * nint.Size;
        fixed (byte* sid = administrators)
        {
            if (CreateRestrictedToken(me.Token, WithoutPrivileges, 1, [(nint)sid, 0], 0, 0, 0, 0, out nint token) == 0
                || CreateProcessAsUserW(token, 0, commandLine, 0, 0, 1, 0, 0, 0, startup, made) == 0)
            {
                throw new Win32Exception();
            }
        }

        using Process child = Process.GetProcessById((int)made[2]);
        _ = child.SafeHandle; // else its exit code is not kept
        child.WaitForExit();
        return child.ExitCode;
    }

    [LibraryImport("advapi32", SetLastError = true)]
    private static partial int CreateRestrictedToken(
        nint token, int flags, int groups, nint[] disabled, int privileges, nint deleted, int sids, nint restricted,
        out nint made);

    [LibraryImport("advapi32", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int CreateProcessAsUserW(
        nint token, nint program, string commandLine, nint processRights, nint threadRights, int inherits, int flags,
        nint environment, nint folder, nint[] startup, [Out] nint[] made);
}
