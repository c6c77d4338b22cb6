using System.Buffers.Binary;
using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// The transaction context of a request to a Server. It can be sent as bytes, or as text in the HTTP header
/// <see cref="Header"/>.
/// </summary>
/// <param name="Action">The transaction ID.</param>
/// <param name="Branch">The Server's branch.</param>
/// <param name="Server">The Server's name.</param>
/// <param name="Incarnation">The Server's incarnation when it began the branch.</param>
public sealed record RequestContext(AtomicActionId Action, BranchId Branch, string Server, long Incarnation)
    : ProfileData
{
    /// <summary>The HTTP header that carries <see cref="ToText"/>.</summary>
    public const string Header = "ccr-action";

    /// <summary>The length of <see cref="Proof"/> in bytes.</summary>
    internal const int ProofOctets = 16;

    private const string Version = "01-";
    private const int TextMax = 2_048;

    /// <summary>
    /// Identifies the request, so that a duplicate is executed only once. Null if it is not numbered.
    /// </summary>
    internal RequestNumber? Request { get; init; }

    /// <summary>
    /// Proves that the sender got the branch from its manager. It is null if the caller or the Server uses release 0.1.
    /// </summary>
    internal UInt128? Proof { get; init; }

    private protected override int Alternative => 5;

    /// <summary>Serializes the context as one BER value.</summary>
    public byte[] ToOctets()
    {
        BerWriter writer = new();
        Write(writer);
        return writer.Written.ToArray();
    }

    /// <summary>Parses the result of <see cref="ToOctets"/>. Returns false for invalid input.</summary>
    public static bool TryRead(ReadOnlySpan<byte> octets, [NotNullWhen(true)] out RequestContext? context)
    {
        context = Decode(octets, out _) as RequestContext;
        return context is not null;
    }

    /// <summary>Serializes the context for the header: a version, and the bytes in base64url.</summary>
    public string ToText()
    {
        BerWriter writer = new();
        Write(writer);
        int length = Version.Length + Base64Url.GetEncodedLength(writer.Written.Length);
        return string.Create(length, writer.Written, static (text, octets) =>
        {
            Version.CopyTo(text);
            Base64Url.EncodeToChars(octets, text[Version.Length..]);
        });
    }

    /// <summary>Parses the result of <see cref="ToText"/>. Returns false for invalid input.</summary>
    public static bool TryParse(string? text, [NotNullWhen(true)] out RequestContext? context)
    {
        context = null;
        if (text is null || text.Length > TextMax || !text.StartsWith(Version, StringComparison.Ordinal)
            || !Base64Url.IsValid(text.AsSpan(Version.Length)))
        {
            return false;
        }

        Span<byte> octets = stackalloc byte[text.Length];
        return TryRead(octets[..Base64Url.DecodeFromChars(text.AsSpan(Version.Length), octets)], out context);
    }

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteAction(C0, Action);
        writer.WriteBranch(C1, Branch);
        writer.WriteServerName(C2, Server);
        writer.WriteInteger(C3, Incarnation);
        Request?.Write(writer, C4);
        if (Proof is { } proof)
        {
            Span<byte> octets = stackalloc byte[ProofOctets];
            BinaryPrimitives.WriteUInt128BigEndian(octets, proof);
            writer.WriteOctets(C5, octets);
        }
    }

    internal static RequestContext Read(ref BerReader reader) => new(
        reader.ReadAction(C0), reader.ReadBranch(C1), reader.ReadServerName(C2), reader.ReadNatural(C3))
    {
        Request = reader.NextIs(C4) ? RequestNumber.Read(ref reader, C4) : null,
        Proof = reader.NextIs(C5) ? ReadProof(ref reader) : null,
    };

    private static UInt128? ReadProof(ref BerReader reader)
    {
        ReadOnlySpan<byte> octets = reader.ReadOctets(C5, ProofOctets, ProofOctets);
        return octets.Length == ProofOctets ? BinaryPrimitives.ReadUInt128BigEndian(octets) : null;
    }
}
