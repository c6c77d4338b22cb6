using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>A part of messages that writes itself under the tag that its place gives it.</summary>
internal interface IBerValue
{
    /// <summary>Writes the value as one element with this tag.</summary>
    void Write(BerWriter writer, int tag);
}

/// <summary>Calls <see cref="IBerValue.Write"/> on the public records, which implement it explicitly.</summary>
internal static class BerValues
{
    public static void Write(this IBerValue value, BerWriter writer, int tag) => value.Write(writer, tag);
}
