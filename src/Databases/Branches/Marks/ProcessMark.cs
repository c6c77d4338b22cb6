using System.Buffers.Binary;
using System.Globalization;

namespace Ccr.Resources.Xa;

/// <summary>Says where else the transactions of a process may have branches.</summary>
[Flags]
internal enum MarkTraits
{
    None = 0,

    /// <summary>The process may call services.</summary>
    Calls = 1,

    /// <summary>The process may take part in the transactions of callers.</summary>
    Serves = 2,

    /// <summary>The process has recently committed in a database where it could keep no mark.</summary>
    Incomplete = 4,
}

/// <summary>
/// Tells a snapshot that a process commits distributed transactions in a database (ADR 0039). A mark is a row of the
/// decision table that is not "committed", so it needs no further grant, and earlier releases ignore it. In format 1,
/// its key has the letters "ccr", 4 bits for the format, 4 bits of traits, and 48 bits each for the log and the
/// process. The log must not begin at the seventh byte, where release 0.5.0 reads the identity of a list of databases.
/// </summary>
/// <param name="Log">The hash of the process's log, or 0 if the process has had none yet.</param>
/// <param name="Process">48 random bits.</param>
/// <param name="Traits">The traits.</param>
internal readonly record struct ProcessMark(ulong Log, ulong Process, MarkTraits Traits)
{
    /// <summary>A snapshot counts a mark for this time after it was written, by the database's clock.</summary>
    public const int LiveSeconds = 60;

    /// <summary>An expired mark is kept for this time, because it explains old decisions and old branches.</summary>
    public const int KeptSeconds = 3_600;

    /// <summary>The condition that selects all marks of format 1.</summary>
    public const string Rows = "action BETWEEN '63637210-0000-0000-0000-000000000000' "
        + "AND '6363721f-ffff-ffff-ffff-ffffffffffff' AND NOT committed";

    private const uint Prefix = 0x63637210;
    private const ulong Bits48 = (1UL << 48) - 1;
    private const string TagPrefix = "cc1";
    private const MarkTraits TagTraits = MarkTraits.Calls | MarkTraits.Serves;

    public Guid Key
    {
        get
        {
            Span<byte> key = stackalloc byte[16];
            BinaryPrimitives.WriteUInt64BigEndian(key[8..], Process);
            BinaryPrimitives.WriteUInt64BigEndian(key[2..], Log);
            BinaryPrimitives.WriteUInt32BigEndian(key, Prefix | (uint)Traits);
            return new Guid(key, bigEndian: true);
        }
    }

    /// <summary>
    /// The tag of the process's sessions. Its first four digits show that the process keeps marks, also in a database
    /// where it needs none.
    /// </summary>
    public string Tag =>
        string.Create(CultureInfo.InvariantCulture, $"{TagPrefix}{(int)(Traits & TagTraits)}{Process:x12}");

    public static ProcessMark OfKey(Guid key)
    {
        ReadOnlySpan<byte> bytes = key.ToByteArray(bigEndian: true);
        return new(
            BinaryPrimitives.ReadUInt64BigEndian(bytes[2..]) & Bits48,
            BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]) & Bits48, (MarkTraits)(bytes[3] & 0xf));
    }

    /// <summary>Returns null for the random tag of an earlier release, except for one tag in 16,384.</summary>
    public static ProcessMark? OfTag(string tag) =>
        tag is [_, _, _, >= '0' and <= '3' and char traits, ..] && tag.StartsWith(TagPrefix, StringComparison.Ordinal)
        && ulong.TryParse(tag.AsSpan(4), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong number)
            ? new(0, number, (MarkTraits)(traits - '0'))
            : null;
}
