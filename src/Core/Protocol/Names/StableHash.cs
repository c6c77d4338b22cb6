namespace Ccr.Protocol.Names;

/// <summary>
/// FNV-1a: the same in every process and on every machine, as the lane of an atomic action has to be
/// (asn1/CCR-Link.asn1). The runtime's own hashes differ from process to process.
/// </summary>
internal static class StableHash
{
    private const uint OffsetBasis = 2166136261;
    private const uint Prime = 16777619;

    /// <summary>32 bits of a hash of octets, going on from <paramref name="seed"/>.</summary>
    public static uint Of(ReadOnlySpan<byte> octets, uint seed = OffsetBasis)
    {
        uint hash = seed;
        foreach (byte b in octets)
        {
            hash = (hash ^ b) * Prime;
        }

        return hash;
    }

    /// <summary>64 bits of a hash of octets.</summary>
    public static ulong Of64(ReadOnlySpan<byte> octets)
    {
        ulong hash = 14695981039346656037;
        foreach (byte b in octets)
        {
            hash = unchecked((hash ^ b) * 1099511628211);
        }

        return hash;
    }
}
