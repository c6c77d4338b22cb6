using System.Buffers.Binary;
using System.Buffers.Text;
using System.Data.Common;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>A row of the table of slots (ADR 0021).</summary>
/// <param name="Node">The slot's name.</param>
/// <param name="Format">The version of the row and of its batches.</param>
/// <param name="Log">The log's identity.</param>
/// <param name="Epoch">Raised by each takeover; 0: the slot was never taken.</param>
/// <param name="Mark">
/// The fencing token. Each takeover draws it at random, and every write of the owner compares it.
/// </param>
/// <param name="Position">The number of the last batch.</param>
/// <param name="Beat">Raised by every change of the row.</param>
/// <param name="Status">One of the constants below.</param>
/// <param name="Origin">The <see cref="Fingerprint"/> of the store when the log was last known to be complete.</param>
/// <param name="Owner">The tag of the owner's sessions.</param>
/// <param name="IsDirect">The owner uses no connection pooler, so its sessions end with its process.</param>
/// <param name="HasSession">The server has a session of the owner.</param>
internal sealed record SlotRow(
    string Node, int Format, LogIdentity Log, uint Epoch, long Mark, long Position, long Beat, string Status,
    string Origin, string Owner, bool IsDirect, bool HasSession)
{
    public const int CurrentFormat = 1;

    /// <summary>
    /// The values of <see cref="Status"/>. A taken slot has an owner. An unfinished slot's owner has stopped with work
    /// left. A free slot's owner has stopped with no work left.
    /// </summary>
    public const string Taken = "taken", Unfinished = "unfinished", Free = "free";

    /// <summary>Values of <see cref="Origin"/> that are not fingerprints. An administrator writes "accepted".</summary>
    public const string OldCopy = "old copy", Damaged = "damaged", Accepted = "accepted";

    /// <summary>The names of <see cref="Columns"/>.</summary>
    public const string Names = $"node, format, log_id, {Rest}";

    /// <summary>
    /// The columns that every heartbeat reads. In the query, the test for the owner's session follows them. With
    /// GuidFormat=Char32, MySqlConnector would parse a bare log_id as a GUID.
    /// </summary>
    public const string Columns = $"node, format, concat(log_id, ''), {Rest}";

    /// <summary>The columns that follow the session test when a single row is read.</summary>
    public const string Details = "first_position, resources, takeovers, state";

    private const string Rest = "epoch, mark, position, beat, status, origin, owner, direct";

    /// <summary>The number of the last snapshot; 0: the log is empty.</summary>
    public long FirstPosition { get; init; }

    /// <summary>The databases where the log may have branches.</summary>
    public IReadOnlyDictionary<string, string> Resources { get; init; } = new Dictionary<string, string>();

    /// <summary>The latest takeovers, oldest first.</summary>
    public IReadOnlyList<Takeover> Takeovers { get; init; } = [];

    /// <summary>The node's small values, in Base64.</summary>
    public IReadOnlyDictionary<string, string> State { get; init; } = new Dictionary<string, string>();

    /// <summary>False for a row of a later version, and for one that was not written by Ccr.</summary>
    public bool IsUsable => Format == CurrentFormat && NodeName.TryParse(Node, out _);

    /// <summary>The last start of the log of a usable row.</summary>
    public ManagerIdentity Identity => new(NodeName.Parse(Node), Log, Epoch);

    /// <summary>A value that changes whenever a reason to distrust the row may have gone away.</summary>
    public string Version => $"{Node} {Mark} {Origin}";

    public static SlotRow Read(DbDataReader row)
    {
        _ = UInt128.TryParse(
            row.Text(2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out UInt128 log);
        SlotRow read = new(
            row.Text(0), (int)row.Number(1), new LogIdentity(log), (uint)row.Number(3), row.Number(4), row.Number(5),
            row.Number(6), row.Text(7), row.Text(8), row.Text(9), row.Number(10) != 0, row.Number(11) != 0);
        return row.FieldCount < 16 || !read.IsUsable ? read : read with
        {
            FirstPosition = row.Number(12),
            Resources = PairsOf(row.Text(13)),
            Takeovers = [.. row.Text(14).Split(' ').Select(Takeover.Parse).OfType<Takeover>()],
            State = PairsOf(row.Text(15)),
        };
    }

    public static long NewMark() =>
        (BinaryPrimitives.ReadInt64BigEndian(RandomNumberGenerator.GetBytes(8)) & long.MaxValue) | 1;

    /// <summary>Returns the words of a text value of the state. Empty if the value is missing or damaged.</summary>
    public string[] WordsOf(string name) => State.GetValueOrDefault(name) is { } value && Base64.IsValid(value)
        ? Encoding.UTF8.GetString(Convert.FromBase64String(value)).Split(' ')
        : [];

    /// <exception cref="InvalidDataException">Some batches are missing.</exception>
    public IEnumerable<byte[]> BatchesOf(List<(long Position, byte[] Batch)> read) =>
        FirstPosition == 0 || (read.Count == Position - FirstPosition + 1 && read[^1].Position == Position)
            ? read.Select(one => one.Batch)
            : throw new InvalidDataException("its batches are not those that the slot names");

    /// <summary>"NAME=VALUE NAME=VALUE", both percent-encoded, so the text needs no quoting in SQL.</summary>
    public static string TextOf(IEnumerable<KeyValuePair<string, string>> pairs) => string.Join(
        ' ',
        pairs.OrderBy(one => one.Key, StringComparer.Ordinal)
            .Select(one => $"{Uri.EscapeDataString(one.Key)}={Uri.EscapeDataString(one.Value)}"));

    private static Dictionary<string, string> PairsOf(string text) =>
        text.Split(' ').Select(pair => pair.Split('=')).Where(pair => pair.Length == 2).DistinctBy(pair => pair[0])
            .ToDictionary(pair => Uri.UnescapeDataString(pair[0]), pair => Uri.UnescapeDataString(pair[1]));
}

/// <summary>
/// The record of how one owner lost the slot. That owner learns from it whether its last batch counts.
/// </summary>
/// <param name="Mark">The owner's mark.</param>
/// <param name="Position">The last batch that the next owner has read.</param>
/// <param name="Owner">The tag of sessions that have to be ended; empty when the owner stopped by itself.</param>
internal sealed record Takeover(long Mark, long Position, string Owner)
{
    public static Takeover? Parse(string text) => text.Split(':') is [string mark, string position, string owner]
        && long.TryParse(mark, CultureInfo.InvariantCulture, out long m)
        && long.TryParse(position, CultureInfo.InvariantCulture, out long p) && owner.All(char.IsAsciiHexDigit)
            ? new Takeover(m, p, owner)
            : null;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Mark}:{Position}:{Owner}");
}
