using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Core.Protocol.Messages.Link;

internal enum ProofPurpose
{
    /// <summary>Asks the other parts of the transaction to store the proofs.</summary>
    Store,

    Stored,

    /// <summary>The root offers the proofs that it knows to a service.</summary>
    Review,

    /// <summary>The proofs that the service holds for others, and its own ones that need no holder any more.</summary>
    Reviewed,
}

/// <summary>The key of a row that proves how far a database had committed (ADR 0046).</summary>
internal sealed record ProofKey(Guid Key) : IBerValue
{
    private const int Octets = 16;

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteOctets(C0, Key.ToByteArray(bigEndian: true));
        writer.End(mark);
    }

    internal static ProofKey Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        ReadOnlySpan<byte> octets = inner.ReadOctets(C0, Octets, Octets); // empty after an error
        ProofKey value = new(octets.Length == Octets ? new Guid(octets, bigEndian: true) : Guid.Empty);
        inner.End();
        return value;
    }
}

/// <summary>
/// Carries proofs between the parts of a transaction, which have their databases on different servers.
/// </summary>
internal sealed record ProofNote(ProofPurpose Purpose, IReadOnlyList<ProofKey> Keys) : IBerValue
{
    /// <inheritdoc cref="ProofNote"/>
    public IReadOnlyList<ProofKey> Keys { get; init => field = ValueList.Of(value); } = ValueList.Of(Keys);

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteInteger(C0, (int)Purpose);
        writer.WriteList(C1, Keys);
        writer.End(mark);
    }

    internal static ProofNote Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        ProofNote value = new(
            (ProofPurpose)inner.ReadInt32(C0, 0, (int)ProofPurpose.Reviewed), inner.ReadList(C1, ProofKey.Read));
        inner.End();
        return value;
    }
}
