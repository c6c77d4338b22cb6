using System.Runtime.Versioning;
using System.Security.Principal;

namespace Ccr.Os;

/// <summary>
/// The accounts of Windows as numbers, so that one set of rules serves both systems. Administrators have 0, as root
/// has. Other numbers are given as accounts are met, and mean nothing outside this assembly and process.
/// </summary>
[SupportedOSPlatform("windows")]
internal static unsafe class Sids
{
    internal static readonly SecurityIdentifier Administrators = new(WellKnownSidType.BuiltinAdministratorsSid, null);
    internal static readonly SecurityIdentifier LocalSystem = new(WellKnownSidType.LocalSystemSid, null);
    internal static readonly SecurityIdentifier Everybody = new(WellKnownSidType.WorldSid, null);

    private const int NameRoom = 512, UserKind = 1;
    private static readonly List<SecurityIdentifier> s_met = [Administrators];
    private static readonly Dictionary<SecurityIdentifier, int> s_numbers = new() { [Administrators] = 0 };

    internal static int NumberOf(SecurityIdentifier account)
    {
        lock (s_met)
        {
            if (s_numbers.TryAdd(account, s_met.Count))
            {
                s_met.Add(account);
            }

            return s_numbers[account];
        }
    }

    /// <summary>Of "alice", "DOMAIN\alice", ".\alice" or "S-1-5-.."; null: there is no such account.</summary>
    internal static int? NumberOf(string name)
    {
        if (name.StartsWith("S-1-", StringComparison.OrdinalIgnoreCase))
        {
            try
            {
                return NumberOf(new SecurityIdentifier(name.ToUpperInvariant()));
            }
            catch (ArgumentException)
            {
                return null;
            }
        }

        string whole = name.StartsWith(@".\", StringComparison.Ordinal) ? Environment.MachineName + name[1..] : name;
        byte[] sid = new byte[SecurityIdentifier.MaxBinaryLength];
        char* domain = stackalloc char[NameRoom];
        int sidRoom = sid.Length, domainRoom = NameRoom;
        return name.Length > 0 && Win32.LookupAccountName(0, whole, sid, ref sidRoom, domain, ref domainRoom, out _)
            ? NumberOf(new SecurityIdentifier(sid, 0))
            : null;
    }

    internal static SecurityIdentifier Of(int number)
    {
        lock (s_met)
        {
            return s_met[number];
        }
    }

    /// <summary>"DOMAIN\name", or the SID where it has none.</summary>
    internal static string NameOf(SecurityIdentifier account) => LookUp(account)?.Name ?? account.Value;

    /// <summary>True for the account of a person, a service or an application pool; false for a group.</summary>
    internal static bool IsUser(SecurityIdentifier account) =>
        account.Value.Split('-') is ["S", "1", "5", "19" or "20"] or ["S", "1", "5", "80" or "82", _, _, ..]
        || LookUp(account)?.Kind == UserKind;

    private static (string Name, int Kind)? LookUp(SecurityIdentifier account)
    {
        byte[] sid = new byte[account.BinaryLength];
        account.GetBinaryForm(sid, 0);
        char* name = stackalloc char[NameRoom];
        char* domain = stackalloc char[NameRoom];
        int nameRoom = NameRoom, domainRoom = NameRoom;
        return Win32.LookupAccountSid(0, sid, name, ref nameRoom, domain, ref domainRoom, out int kind)
            ? ($@"{new string(domain)}\{new string(name)}".TrimStart('\\'), kind)
            : null;
    }
}
