using System.Buffers.Binary;
using System.Text;

namespace Ccr.Databases.Contracts.Standbys;

/// <summary>
/// The names of the tenants that have an open <see cref="CommitProof"/>, since nothing lists an application's tenants.
/// In format 1, a key has the letters "cn1", 32 bits of a hash of the name, an index, and 8 bytes of the name in UTF-8.
/// </summary>
internal static class TenantNames
{
    public const uint Prefix = 0x636e31;

    private const int PartBytes = 8, IndexAt = 7;

    public static Guid[] KeysOf(string name)
    {
        return [.. Encoding.UTF8.GetBytes(name).Chunk(PartBytes).Select((part, index) =>
        {
            byte[] key = new byte[16];
            "cn1"u8.CopyTo(key);
            BinaryPrimitives.WriteUInt32BigEndian(key.AsSpan(3), CommitProof.HashOf(name));
            key[IndexAt] = (byte)index;
            part.CopyTo(key, IndexAt + 1);
            return new Guid(key, bigEndian: true);
        })];
    }

    public static IEnumerable<string> Of(IEnumerable<Guid> keys) => keys
        .Where(key => CommitProof.PrefixOf(key) == Prefix).Distinct().Select(key => key.ToByteArray(bigEndian: true))
        .GroupBy(key => BinaryPrimitives.ReadUInt32BigEndian(key.AsSpan(3)))
        .Select(parts => Encoding.UTF8
            .GetString([.. parts.OrderBy(key => key[IndexAt]).SelectMany(key => key[(IndexAt + 1)..])]).TrimEnd('\0'));
}
