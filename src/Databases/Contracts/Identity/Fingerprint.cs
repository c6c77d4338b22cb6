using System.Text;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// Distinguishes a database from its copies, as the text "IDENTITY-MACHINE-ADDRESS". Each part is a hash, or empty if
/// it is unknown. The server reports the identity and the machine. The address is that of the connection string.
/// </summary>
internal static class Fingerprint
{
    public static string Of(string identity, string machine, string address) =>
        $"{HashOf(identity)}-{HashOf(machine)}-{HashOf(address)}";

    /// <summary>
    /// Removes the machine and the address. The result matches every fingerprint with the same identity.
    /// </summary>
    public static string IdentityOf(string fingerprint) => $"{fingerprint.Split('-')[0]}--";

    /// <summary>True if the fingerprint has an identity, which means that the server has responded.</summary>
    public static bool IsKnown(string fingerprint) => !fingerprint.StartsWith('-');

    /// <summary>
    /// True if two fingerprints are of the same database. A copy of a server's files has the same identity, on another
    /// machine and at another address. A server that was only moved keeps its address, and a server behind another
    /// proxy keeps its machine.
    /// </summary>
    public static bool AreSame(string one, string other)
    {
        if (one.Split('-') is not [string identity, string machine, string address]
            || other.Split('-') is not [string identity2, string machine2, string address2])
        {
            return false;
        }

        return identity.Length == 0 || identity2.Length == 0
            ? address == address2
            : identity == identity2
                && (address == address2 || machine == machine2 || machine.Length == 0 || machine2.Length == 0);
    }

    public static bool HaveOneAddress(string one, string other) => HaveOnePart(one, other, 2);

    public static bool HaveOneMachine(string one, string other) => HaveOnePart(one, other, 1);

    private static bool HaveOnePart(string one, string other, int part) =>
        one.Split('-') is [_, _, _] first && other.Split('-') is [_, _, _] second
            && first[part].Length > 0 && first[part] == second[part];

    private static string HashOf(string text) =>
        text.Length == 0 ? "" : $"{StableHash.Of64(Encoding.UTF8.GetBytes(text)):x16}";
}
