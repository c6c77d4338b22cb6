using System.Runtime.Versioning;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>Whose a process or a connection is, as its access token tells; the numbers are those of Sids.</summary>
/// <param name="Id">0 for the system, and for an administrator who runs as one (elevated).</param>
/// <param name="Groups">The groups that count in the token.</param>
/// <param name="Account">The account itself, also of an administrator.</param>
[SupportedOSPlatform("windows")]
internal sealed unsafe record WindowsUser(int Id, IReadOnlyList<int> Groups, SecurityIdentifier Account)
{
    private const uint QueryToken = 0x8, QueryProcess = 0x1000;
    private const nint ThisThread = -2;

    /// <summary>Of this process, whomever one of its threads may act for.</summary>
    internal static WindowsUser Own { get; } = Of(new SafeProcessHandle(Win32.GetCurrentProcess(), ownsHandle: false))
        ?? throw new IOException("The user of this process cannot be determined.");

    /// <summary>Null: it has ended, or Windows does not tell this user.</summary>
    internal static WindowsUser? OfProcess(int id)
    {
        using SafeProcessHandle process = Win32.OpenProcess(QueryProcess, 0, id);
        return process.IsInvalid ? null : Of(process);
    }

    /// <summary>Of the client from which something was read; null: it hides who it is.</summary>
    internal static WindowsUser? OfClient(SafePipeHandle pipe)
    {
        // A thread that stands for the client may load no library: so both calls are bound first.
        nint token = 0;
        _ = Win32.OpenThreadToken(0, QueryToken, asProcess: 1, &token);
        _ = Win32.RevertToSelf();
        if (Win32.ImpersonateNamedPipeClient(pipe.DangerousGetHandle()) == 0)
        {
            return null;
        }

        bool isTold = Win32.OpenThreadToken(ThisThread, QueryToken, asProcess: 1, &token) != 0;
        if (Win32.RevertToSelf() == 0)
        {
            Environment.FailFast("A thread cannot stop impersonating the client of a pipe.");
        }

        GC.KeepAlive(pipe);
        return isTold ? OfToken(token) : null;
    }

    private static WindowsUser? Of(SafeProcessHandle process)
    {
        nint token = 0;
        return Win32.OpenProcessToken(process, QueryToken, &token) != 0 ? OfToken(token) : null;
    }

    private static WindowsUser OfToken(nint token)
    {
        using SafeAccessTokenHandle owned = new(token);
        using WindowsIdentity identity = new(token);
        SecurityIdentifier account = identity.User!;
        SecurityIdentifier[] groups = [.. identity.Groups!.Cast<SecurityIdentifier>()]; // without those for denying
        bool mayAll = account == Sids.LocalSystem || groups.Contains(Sids.Administrators);
        return new WindowsUser(mayAll ? 0 : Sids.NumberOf(account), [.. groups.Select(Sids.NumberOf)], account);
    }
}
