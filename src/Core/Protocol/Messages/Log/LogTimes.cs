using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>The date that some records have for people; earlier releases wrote none.</summary>
internal static class LogTimes
{
    internal static void WriteTime(this BerWriter writer, int tag, long? timeUs)
    {
        if (timeUs is { } time)
        {
            writer.WriteInteger(tag, time);
        }
    }

    internal static long? ReadTime(this ref BerReader reader, int tag) =>
        reader.PeekTag() == tag ? reader.ReadInteger(tag) : null;
}
