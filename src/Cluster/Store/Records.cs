using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Ccr.Protocol.Names;

namespace Ccr.Clustering;

/// <summary>Names one history of etcd. A restore begins another one.</summary>
/// <param name="Id">Random.</param>
/// <param name="ClusterId">That of etcd.</param>
/// <param name="Term">Raft's term when the history began.</param>
/// <param name="Lead">Raft's index is ahead of the revision by at least so much.</param>
/// <param name="Format">The version.</param>
internal sealed record OriginRecord(string Id, ulong ClusterId, ulong Term, long Lead, int Format = Records.Format);

/// <summary>A node's name and its last owner.</summary>
/// <param name="Log">The identity of the log.</param>
/// <param name="Epoch">That of the last owner.</param>
/// <param name="Origin">The history in which the log was last complete.</param>
/// <param name="Holder">The node or the application that the owner is.</param>
/// <param name="Tag">Marks the database sessions of an owner that is a replica.</param>
/// <param name="Takeovers">The latest changes of the owner, oldest first.</param>
/// <param name="Released">Why the next owner is needed, if the last one has released the slot.</param>
/// <param name="IsMoving">The log is on its way from or to a directory, so no manager may use it.</param>
/// <param name="Format">The version.</param>
internal sealed record SlotRecord(
    string Log,
    uint Epoch,
    string Origin,
    string Holder,
    string Tag,
    TakeoverRecord[] Takeovers,
    string? Released = null,
    bool IsMoving = false,
    int Format = Records.Format)
{
    public static SlotRecord? Parse(string? text) => Records.Parse(text, Records.Default.SlotRecord);

    public ManagerIdentity IdentityOf(string node) =>
        new(NodeName.Parse(node), LogIdentity.Read(Convert.FromHexString(Log)), Epoch);

    public override string ToString() => JsonSerializer.Serialize(this, Records.Default.SlotRecord);
}

/// <param name="Epoch">That of the new owner.</param>
/// <param name="Holder">The new owner.</param>
/// <param name="Time">By its clock.</param>
/// <param name="Reason">The end of a sentence.</param>
/// <param name="Found">The head that it replaced. That tells the old owner whether its last write counts.</param>
/// <param name="Tag">That of the old owner, unless it had released the slot.</param>
internal sealed record TakeoverRecord(
    uint Epoch, string Holder, DateTimeOffset Time, string Reason, string Found, string Tag);

/// <summary>Each write compares and replaces this value, so a late or repeated request changes nothing.</summary>
/// <param name="Mark">Random for each owner.</param>
/// <param name="Position">The last complete batch.</param>
/// <param name="Step">Counts the owner's writes.</param>
internal sealed record SlotHead(string Mark, long Position, long Step)
{
    public static SlotHead? Parse(string? text) => text?.Split(' ') is [string mark, string position, string step]
        && long.TryParse(position, CultureInfo.InvariantCulture, out long batch)
        && long.TryParse(step, CultureInfo.InvariantCulture, out long writes)
            ? new SlotHead(mark, batch, writes)
            : null;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Mark} {Position} {Step}");
}

internal sealed record ServerRecord(
    string Server, string Kind, long Incarnation, string[] Addresses, int Format = Records.Format);

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(OriginRecord))]
[JsonSerializable(typeof(SlotRecord))]
[JsonSerializable(typeof(ServerRecord))]
[JsonSerializable(typeof(MemberFile))]
internal sealed partial class Records : JsonSerializerContext
{
    public const int Format = 1;

    public static string NewId(int digits = 16) => RandomNumberGenerator.GetHexString(digits, lowercase: true);

    /// <exception cref="IOException">It is damaged, or of a later version.</exception>
    public static T? Parse<T>(string? text, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            using JsonDocument? json = text is null ? null : JsonDocument.Parse(text);
            return json?.RootElement.GetProperty(nameof(Format)).GetInt32() is int format and not Format
                ? throw new IOException($"The cluster has a value of format {format}. Use a newer version of Ccr.")
                : json?.Deserialize(type);
        }
        catch (Exception e) when (
            e is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new IOException($"A {type.Type.Name} of the cluster is damaged. {e.Message}");
        }
    }
}
