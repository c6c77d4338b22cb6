using System.Buffers.Binary;
using System.Globalization;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// What Npgsql calls a branch that it prepares itself: "GUID/PID". The GUID is the distributed identifier that we give
/// to System.Transactions: 6 octets of a hash of the manager's log, 1 of the database that may decide, 3 of the
/// action's epoch, 6 of its counter, all big-endian, so that the name alone leads to the action. Plain Npgsql's GUID is
/// all zeros, and never ours: epochs begin with 1.
/// </summary>
/// <param name="LogHash">48 bits (see <see cref="HashOf"/>).</param>
/// <param name="Decider">
/// Which database may have decided, where the manager's log knows nothing of the action (ADR 0012): 8 bits of what
/// <see cref="DecisionTable.OpenAsync"/> says. 0: none can.
/// </param>
/// <param name="Epoch">The epoch of the action's suffix, 24 bits.</param>
/// <param name="Counter">The counter of the action's suffix, 48 bits.</param>
/// <param name="Pid">
/// What the driver takes for the number of its backend's process. Behind a pooler it may be any number, also one below
/// zero, and nobody's.
/// </param>
public readonly record struct AssistedName(ulong LogHash, byte Decider, uint Epoch, ulong Counter, int Pid)
{
    private const ulong Bits48 = (1UL << 48) - 1;
    private const uint EpochMax = (1 << 24) - 1;
    private const int GuidLetters = 36;

    /// <summary>What the table of a deciding database calls the action.</summary>
    public Guid Key => KeyOf(LogHash, Decider, Epoch, Counter);

    /// <summary>The GUID of an action that <paramref name="manager"/> owns.</summary>
    /// <param name="manager">The manager.</param>
    /// <param name="action">The action.</param>
    /// <param name="decider">A database that may decide, as <see cref="ShortOf"/> calls it; 0: none can.</param>
    /// <exception cref="XaNameException">The action's suffix is not epoch and counter, or too large.</exception>
    public static Guid For(ManagerIdentity manager, AtomicActionId action, byte decider = 0)
    {
        if (!action.Suffix.TryGetCounter(out uint epoch, out ulong counter) || epoch is 0 or > EpochMax
            || counter > Bits48 || action.Owner.Node != manager.Node)
        {
            throw new XaNameException(
                $"Transaction {action} has no name for assisted mode at {manager.Node}: only transactions that this "
                + "node's manager numbered have one. Use managed mode for it.");
        }

        return KeyOf(HashOf(manager.Log), decider, epoch, counter);
    }

    /// <summary>
    /// 8 bits for a deciding database, never 0. Two may share them: then both are asked.
    /// </summary>
    public static byte ShortOf(ulong decider) => (byte)((decider % byte.MaxValue) + 1);

    /// <summary>
    /// Reads "GUID/PID" as Npgsql writes it, in any culture. True for any such name but the zero GUID's: whether it is
    /// ours says <see cref="IsOf"/>.
    /// </summary>
    public static bool TryParse(string? gid, out AssistedName name)
    {
        name = default;
        if (gid is null || gid.Length <= GuidLetters + 1 || gid[GuidLetters] != '/'
            || !Guid.TryParseExact(gid.AsSpan(0, GuidLetters), "D", out Guid guid) || guid == Guid.Empty
            || !TryReadPid(gid.AsSpan(GuidLetters + 1), out int pid))
        {
            return false;
        }

        Span<byte> octets = stackalloc byte[16];
        guid.TryWriteBytes(octets, bigEndian: true, out _);
        name = new AssistedName(
            BinaryPrimitives.ReadUInt64BigEndian(octets) >> 16, octets[6],
            BinaryPrimitives.ReadUInt32BigEndian(octets[6..]) & EpochMax,
            BinaryPrimitives.ReadUInt64BigEndian(octets[8..]) & Bits48, pid);
        return gid.AsSpan(0, GuidLetters).SequenceEqual(name.Key.ToString());
    }

    /// <summary>
    /// True when an action of this log, of this or of an earlier epoch, can have the name. Another GUID matches by
    /// chance once in 2^48 names.
    /// </summary>
    public bool IsOf(ManagerIdentity manager) =>
        Epoch != 0 && Epoch <= manager.Epoch && LogHash == HashOf(manager.Log);

    /// <summary>The action, once the name is known to be of this node's log.</summary>
    public AtomicActionId ActionAt(NodeName node) => new(AeTitle.Of(node), Suffix.OfCounter(Epoch, Counter));

    /// <summary>FNV-1a, 64 bits, of the log identity's 16 octets, its upper 16 bits folded into the lower 48.</summary>
    public static ulong HashOf(LogIdentity log) => log.Hash;

    /// <summary>The first and the last GUID that actions of a log can have.</summary>
    public static (Guid First, Guid Last) RangeOf(LogIdentity log) => RangeOf(HashOf(log));

    /// <summary>The same for a log of which only <see cref="HashOf"/> is known.</summary>
    internal static (Guid First, Guid Last) RangeOf(ulong logHash)
    {
        Span<byte> octets = stackalloc byte[16];
        BinaryPrimitives.WriteUInt64BigEndian(octets, logHash << 16);
        Guid first = new(octets, bigEndian: true);
        octets[6..].Fill(byte.MaxValue);
        return (first, new Guid(octets, bigEndian: true));
    }

    /// <summary>"GUID/PID".</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Key}/{Pid}");

    /// <summary>
    /// The sign is that of the culture in which the program ran: '-', U+2212, or one of these behind a mark of
    /// direction.
    /// </summary>
    private static bool TryReadPid(ReadOnlySpan<char> text, out int pid)
    {
        int digits = text.IndexOfAnyInRange('0', '9');
        pid = 0;
        if (digits < 0 || (text[digits] == '0' && text.Length > digits + 1)
            || !long.TryParse(text[digits..], NumberStyles.None, CultureInfo.InvariantCulture, out long number))
        {
            return false;
        }

        foreach (char letter in text[..digits])
        {
            if (char.GetUnicodeCategory(letter) is not (
                UnicodeCategory.DashPunctuation or UnicodeCategory.MathSymbol or UnicodeCategory.Format))
            {
                return false;
            }
        }

        number = digits == 0 ? number : -number;
        pid = unchecked((int)number);
        return pid == number;
    }

    private static Guid KeyOf(ulong logHash, byte decider, uint epoch, ulong counter)
    {
        Span<byte> octets = stackalloc byte[16];
        BinaryPrimitives.WriteUInt64BigEndian(octets, logHash << 16);
        BinaryPrimitives.WriteUInt32BigEndian(octets[6..], ((uint)decider << 24) | epoch);
        BinaryPrimitives.WriteUInt16BigEndian(octets[10..], (ushort)(counter >> 32));
        BinaryPrimitives.WriteUInt32BigEndian(octets[12..], (uint)counter);
        return new Guid(octets, bigEndian: true);
    }
}
