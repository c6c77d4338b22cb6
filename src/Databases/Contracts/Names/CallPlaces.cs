using System.Text;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Contracts.Names;

/// <summary>
/// How the name of a call refers to a deciding database other than the log store's (ADR 0051, version 1). It is a
/// <see cref="Fingerprint"/> in 63 bits: a 1, 30 bits of the name and identity, 16 of the machine, 16 of the address.
/// </summary>
internal static class CallPlaces
{
    /// <summary>Returns null for a database that has not responded yet.</summary>
    public static long? Of(string name, string fingerprint) =>
        Fingerprint.IsKnown(fingerprint) && fingerprint.Split('-') is [string identity, string machine, string address]
            ? (1L << 62) | (Bits($"{name} {identity}", 30) << 32) | (Bits(machine, 16) << 16) | Bits(address, 16)
            : null;

    /// <summary>The rule of <see cref="Fingerprint.AreSame"/>.</summary>
    public static bool AreSame(long one, long other) => one >> 32 == other >> 32
        && ((ushort)one == (ushort)other || (ushort)(one >> 16) == (ushort)(other >> 16));

    private static long Bits(string text, int count) =>
        (long)(StableHash.Of64(Encoding.UTF8.GetBytes(text)) >> (64 - count));
}
