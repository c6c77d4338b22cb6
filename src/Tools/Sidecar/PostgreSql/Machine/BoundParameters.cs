using System.Buffers.Binary;
using System.Text;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>The parameters of a Bind message, as far as they were inspected. A character stands for a byte.</summary>
/// <param name="Values">The values.</param>
/// <param name="Types">The end of the Parse message, which has their types.</param>
/// <param name="Encoded">The part of the Bind message with their formats and values. Null if it is cut short.</param>
internal sealed record BoundParameters(List<SqlOperand> Values, string Types, string? Encoded)
{
    public static readonly BoundParameters None = new([], "\0\0", "\0\0\0\0");

    /// <param name="statement">The prepared statement.</param>
    /// <param name="bind">The Bind message after its two names.</param>
    public static BoundParameters Of(PreparedStatement statement, ReadOnlySpan<byte> bind)
    {
        int formats = bind.Length < sizeof(short) ? 0 : BinaryPrimitives.ReadUInt16BigEndian(bind);
        ReadOnlySpan<byte> rest = bind[Math.Min(bind.Length, (formats + 1) * sizeof(short))..];
        int count = rest.Length < sizeof(short) ? -1 : BinaryPrimitives.ReadUInt16BigEndian(rest);
        rest = rest[Math.Min(rest.Length, sizeof(short))..];
        List<SqlOperand> values = [];
        while (values.Count < count && rest.Length >= sizeof(int)
            && BinaryPrimitives.ReadInt32BigEndian(rest) is int length && length <= rest.Length - sizeof(int))
        {
            ReadOnlySpan<byte> value = rest.Slice(sizeof(int), Math.Max(0, length));
            values.Add(length < 0 ? new(IsNull: true) : new(Encoding.Latin1.GetString(value)));
            rest = rest[(sizeof(int) + value.Length)..];
        }

        ReadOnlySpan<byte> types = statement.Definition;
        bool isParsed = !statement.IsSql && MessageBuffer.TryReadText(ref types, out _)
            && MessageBuffer.TryReadText(ref types, out _);
        return isParsed && values.Count == count
            ? new(values, Encoding.Latin1.GetString(types), Encoding.Latin1.GetString(bind[..^rest.Length]))
            : new(values, "", null);
    }
}
