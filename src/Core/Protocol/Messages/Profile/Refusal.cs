using System.Text;
using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>Why a request was rejected or a transaction rolled back: an error code and a message.</summary>
public sealed record Refusal(RefusalCode Code, string Text) : IBerValue
{
    /// <summary>No reason was given.</summary>
    public static readonly Refusal None = new(RefusalCode.Unspecified, "");

    /// <summary>The service whose timeout or refusal of load is the cause, or null.</summary>
    internal string? OverloadedService { get; init; }

    /// <inheritdoc/>
    void IBerValue.Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        WriteFields(writer);
        writer.End(mark);
    }

    internal void WriteFields(BerWriter writer)
    {
        // A resource makes its own refusals, and each must arrive. What the decoder would reject is left out.
        writer.WriteEnumerated(C0, Math.Max((int)Code, (int)RefusalCode.Unspecified));
        writer.WriteClipped(C1, Text);
        if (OverloadedService is { Length: > 0 }
            && Encoding.UTF8.GetByteCount(OverloadedService) <= Limits.ServerNameOctetsMax)
        {
            writer.WriteServerName(C2, OverloadedService);
        }
    }

    internal static Refusal Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        Refusal value = ReadFields(ref inner);
        inner.End();
        return value;
    }

    internal static Refusal ReadFields(ref BerReader inner) =>
        new((RefusalCode)inner.ReadEnum(C0, int.MaxValue), inner.ReadText(C1))
        {
            OverloadedService = inner.NextIs(C2) ? inner.ReadServerName(C2) : null,
        };
}
