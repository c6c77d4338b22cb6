using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Ccr.Resources.Xa;

/// <summary>
/// A <see cref="Fingerprint"/> that fits into a branch's name: 24 bits of a hash of the identity, 20 of the machine
/// and 20 of the address.
/// </summary>
internal readonly record struct ServerOrigin(ulong Bits)
{
    private const int PartBits = 20;
    private const ulong Address = (1UL << PartBits) - 1, Machine = Address << PartBits;

    public ulong Identity => Bits >> (2 * PartBits);

    public static ServerOrigin Of(string identity, string machine, string address) =>
        new((HashOf(identity) << (2 * PartBits)) | (HashOf(machine) & Machine) | (HashOf(address) & Address));

    /// <summary>A copy of a server's files has the same identity, on another machine and at another address.</summary>
    public bool IsSameAs(ServerOrigin other) =>
        Identity == other.Identity && (HasAddressOf(other) || ((Bits ^ other.Bits) & Machine) == 0);

    public bool HasAddressOf(ServerOrigin other) => ((Bits ^ other.Bits) & Address) == 0;

    private static ulong HashOf(string text) =>
        BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
}
