using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Ccr.Databases.Contracts.Standbys;

internal enum ProofKind
{
    /// <summary>A standby may lack a commit, and the database could take no stamp.</summary>
    Unstamped,

    /// <summary>A standby may lack the stamp.</summary>
    Open,

    /// <summary>No standby is known to lack the stamp.</summary>
    Settled,
}

/// <summary>
/// Says how far a process has committed in a database (ADR 0046). The process writes a stamp in that database, and the
/// proof on another server. Both are rows of the decision table that are not "committed", so they need no further
/// grant, and earlier releases ignore them. In format 1, a key has the letters "cp1" for a proof or "cs1" for a stamp,
/// and then the values below in 16, 24, 42, 20 and 2 bits.
/// </summary>
/// <param name="Subject">A hash of the database's name.</param>
/// <param name="Writer">A random number for one series of stamps. Without a stamp, a hash of the server's term.</param>
/// <param name="Number">It grows with each stamp, and is about the Unix time in milliseconds.</param>
/// <param name="Identity">A hash of the database's identity. In a stamp, a hash of the server's term.</param>
/// <param name="Kind">The kind. A stamp has 0.</param>
internal readonly record struct CommitProof(ushort Subject, uint Writer, long Number, uint Identity, ProofKind Kind)
{
    public const uint ProofPrefix = 0x637031, StampPrefix = 0x637331;

    /// <summary>An older proof is deleted. Its stamp is kept for longer, because clocks differ.</summary>
    public static readonly TimeSpan ProofLife = TimeSpan.FromDays(30), StampLife = TimeSpan.FromDays(40);

    private const uint WriterMask = 0xffffff, IdentityMask = 0xfffff;
    private const long NumberMask = (1L << 42) - 1;

    public Guid Key => KeyOf(ProofPrefix);

    public Guid StampKey => (this with { Kind = 0 }).KeyOf(StampPrefix);

    public DateTimeOffset At => DateTimeOffset.FromUnixTimeMilliseconds(Number);

    /// <summary>The proofs of one series replace each other.</summary>
    public (ushort, uint, bool) Series => (Subject, Writer, Kind == ProofKind.Unstamped);

    /// <summary>Texts often differ only in their last digit, and every bit of the hash has to depend on that.</summary>
    public static uint HashOf(string text) =>
        BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    public static ushort SubjectOf(string database) => unchecked((ushort)HashOf(database.ToUpperInvariant()));

    public static uint WriterOf(string text) => HashOf(text) & WriterMask;

    public static uint IdentityOf(string text) => HashOf(text) & IdentityMask;

    public static uint PrefixOf(Guid key) => (uint)(BitsOf(key) >> 104);

    public static CommitProof OfKey(Guid key)
    {
        UInt128 bits = BitsOf(key);
        return new(
            unchecked((ushort)(bits >> 88)), unchecked((uint)(bits >> 64)) & WriterMask,
            unchecked((long)(bits >> 22)) & NumberMask, unchecked((uint)(bits >> 2)) & IdentityMask,
            (ProofKind)Math.Min((int)(bits & 3), (int)ProofKind.Settled));
    }

    /// <summary>The keys of a database's stamps or proofs: those of one writer, or of all.</summary>
    public static (Guid First, Guid Last) RangeOf(uint prefix, ushort subject, uint? writer) => (
        new CommitProof(subject, writer ?? 0, 0, 0, 0).KeyOf(prefix),
        new CommitProof(subject, writer ?? WriterMask, NumberMask, IdentityMask, (ProofKind)3).KeyOf(prefix));

    /// <summary>True if this one is the later state of the same series.</summary>
    public bool Replaces(CommitProof other) =>
        Series == other.Series && (Number, Kind).CompareTo((other.Number, other.Kind)) > 0;

    private static UInt128 BitsOf(Guid key) => BinaryPrimitives.ReadUInt128BigEndian(key.ToByteArray(bigEndian: true));

    private Guid KeyOf(uint prefix)
    {
        Span<byte> key = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(key, new UInt128(
            ((ulong)prefix << 40) | ((ulong)Subject << 24) | Writer,
            ((ulong)Number << 22) | ((ulong)Identity << 2) | (uint)Kind));
        return new Guid(key, bigEndian: true);
    }
}
