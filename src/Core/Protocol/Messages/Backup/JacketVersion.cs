using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>An optional Jacket-version of CCR-Backup.</summary>
internal static class JacketVersion
{
    private const int Least = 3;
    private const int Most = 255;

    internal static void Write(BerWriter writer, int tag, int? version)
    {
        if (version is { } given)
        {
            writer.WriteInteger(tag, given);
        }
    }

    internal static int? Read(ref BerReader reader, int tag) =>
        reader.NextIs(tag) ? reader.ReadInt32(tag, Least, Most) : null;
}
