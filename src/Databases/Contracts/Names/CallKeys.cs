using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Names;

namespace Ccr.Databases.Contracts.Names;

/// <summary>
/// The keys of the decisions about calls, in the caller's table of decisions (ADR 0051, version 1). They lie outside
/// the range of every log, so no earlier release deletes them.
/// </summary>
internal static class CallKeys
{
    private const int RangeOctets = 6;

    /// <summary>The first 48 bits of the keys that one log of a service can need from one application.</summary>
    public static ulong RangeOf(NodeName caller, ManagerIdentity service) =>
        BinaryPrimitives.ReadUInt64BigEndian(RangeHashOf(caller, service)) >> 16;

    public static Guid KeyOf(CallName call)
    {
        byte[] key = HashOf($"{call.Action} {call.CallerLog} {call.Service.Epoch}");
        RangeHashOf(call.Action.Owner.Node, call.Service).AsSpan(0, RangeOctets).CopyTo(key);
        return new Guid(key.AsSpan(0, 16), bigEndian: true);
    }

    private static byte[] RangeHashOf(NodeName caller, ManagerIdentity service) =>
        HashOf($"calls 1 {SlotNames.ApplicationOf(caller)} {SlotNames.ApplicationOf(service.Node)} {service.Log}");

    private static byte[] HashOf(FormattableString text) =>
        SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString(CultureInfo.InvariantCulture)));
}
