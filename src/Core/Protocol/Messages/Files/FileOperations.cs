using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>Read; for update takes the lock that a later write needs.</summary>
internal sealed record ReadFile(bool ForUpdate, long Offset, long Length) : FileOperation
{
    private protected override int Alternative => 0;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteBoolean(C0, ForUpdate);
        writer.WriteInteger(C1, Offset);
        writer.WriteInteger(C2, Length);
    }

    internal static ReadFile Read(ref BerReader reader) => new(
        reader.ReadBoolean(C0), reader.ReadInteger(C1), reader.ReadInteger(C2));
}

/// <summary>Write at an offset.</summary>
internal sealed record WriteFile(long Offset, ReadOnlyMemory<byte> Content) : FileOperation
{
    private protected override int Alternative => 1;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Offset);
        writer.WriteOctets(C1, Content.Span);
    }

    internal static WriteFile Read(ref BerReader reader) => new(reader.ReadInteger(C0), reader.ReadMemory(C1));
}

/// <summary>Write at the end.</summary>
internal sealed record AppendFile(ReadOnlyMemory<byte> Content) : FileOperation
{
    private protected override int Alternative => 2;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteOctets(C0, Content.Span);
    }

    internal static AppendFile Read(ref BerReader reader) => new(reader.ReadMemory(C0));
}

/// <summary>Replace the whole content; creates the file where it is missing.</summary>
internal sealed record ReplaceFile(ReadOnlyMemory<byte> Content) : FileOperation
{
    private protected override int Alternative => 3;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteOctets(C0, Content.Span);
    }

    internal static ReplaceFile Read(ref BerReader reader) => new(reader.ReadMemory(C0));
}

/// <summary>Remove the file.</summary>
internal sealed record DeleteFile() : FileOperation
{
    private protected override int Alternative => 4;

    private protected override void WriteFields(BerWriter writer)
    {
    }
}

/// <summary>Give the file another path, at which there is none.</summary>
internal sealed record MoveFile(string To) : FileOperation
{
    /// <summary>Among the addresses of a Server that knows this operation. Release 0.7.0 does not.</summary>
    internal const string Announced = "moves:1";

    private protected override int Alternative => 5;

    private protected override void WriteFields(BerWriter writer) => writer.WriteText(C0, To);

    internal static MoveFile Read(ref BerReader reader) => new(reader.ReadText(C0));
}
