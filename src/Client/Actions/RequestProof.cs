using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// Shows that a request comes from somebody whom a manager told of the branch. The Server gives a key to those who
/// begin branches there, as one of its addresses: managers of every release pass these on, and other programs look for
/// "unix:" and "tcp:". The key itself never goes with a request.
/// </summary>
internal static class RequestProof
{
    private const string Scheme = "key:";
    private const int KeyOctets = 32;

    /// <summary>A Server's key, as one of its addresses.</summary>
    public static string NewKey() => Scheme + Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(KeyOctets));

    /// <summary>What each request to a Server has to carry.</summary>
    public static RequestContext Context(AtomicActionId action, ServerPlace place)
    {
        RequestContext context = new(action, place.Begun!.Branch, place.Server, place.Begun.Incarnation);
        string? key = place.Begun.Addresses.FirstOrDefault(a => a.StartsWith(Scheme, StringComparison.Ordinal));
        return context with { Proof = key is null ? null : OfBranch(context, key) };
    }

    /// <summary>The same for one request.</summary>
    public static RequestContext Numbered(RequestContext context, RequestNumber number) => context with
    {
        Request = number,
        Proof = context.Proof is { } branch ? OfRequest(branch, number) : null,
    };

    /// <summary>Was the proof made with this key?</summary>
    public static bool Holds(RequestContext context, string key)
    {
        UInt128? expected = OfBranch(context, key);
        if (expected is { } branch && context.Request is { } number)
        {
            expected = OfRequest(branch, number);
        }

        return expected is { } right && context.Proof is { } said
            && CryptographicOperations.FixedTimeEquals(Octets(right), Octets(said));
    }

    /// <summary>Null for a key that is none: a later release may have others.</summary>
    private static UInt128? OfBranch(RequestContext context, string key)
    {
        ReadOnlySpan<char> text = key.AsSpan(Scheme.Length);
        if (!Base64Url.IsValid(text, out int count) || count != KeyOctets)
        {
            return null;
        }

        Span<byte> octets = stackalloc byte[KeyOctets];
        Base64Url.DecodeFromChars(text, octets);
        return Made(octets, (context with { Request = null, Proof = null }).ToOctets());
    }

    private static UInt128 OfRequest(UInt128 branch, RequestNumber number)
    {
        Span<byte> text = stackalloc byte[3 * sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(text, number.Caller);
        BinaryPrimitives.WriteInt64BigEndian(text[sizeof(long)..], number.Number);
        BinaryPrimitives.WriteInt64BigEndian(text[(2 * sizeof(long))..], number.Answered);
        return Made(Octets(branch), text);
    }

    private static UInt128 Made(ReadOnlySpan<byte> key, ReadOnlySpan<byte> text)
    {
        Span<byte> code = stackalloc byte[HMACSHA256.HashSizeInBytes];
        HMACSHA256.HashData(key, text, code);
        return BinaryPrimitives.ReadUInt128BigEndian(code);
    }

    private static byte[] Octets(UInt128 proof)
    {
        byte[] octets = new byte[RequestContext.ProofOctets];
        BinaryPrimitives.WriteUInt128BigEndian(octets, proof);
        return octets;
    }
}
