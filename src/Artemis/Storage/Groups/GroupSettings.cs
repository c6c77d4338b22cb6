using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>The settings of a group, stored as group.json in its directory.</summary>
public sealed record GroupSettings
{
    internal const string FileName = "group.json";

    /// <summary>The last number of the home's address in the network of a group on several nodes.</summary>
    internal const int HomeHost = 1;

    internal const int DefaultEveryMs = 1_000;

    /// <summary>The number of committed checkpoints to keep for a restart. Older ones are compacted.</summary>
    public int Keep { get; init; } = 3;

    /// <summary>The maximum size of the group's segments on disk, in bytes. 0 means no limit.</summary>
    public long SpaceLimitOctets { get; init; }

    /// <summary>
    /// The interval between periodic checkpoints. 0 means that a group without a door takes them only on request.
    /// </summary>
    public int EveryMs { get; init; }

    /// <summary>
    /// The oldest kept checkpoint is compacted when it builds on this many segments. A large program that changes
    /// little waits for up to eight times as many.
    /// </summary>
    public int ChainMax { get; init; } = 16;

    /// <summary>The data directory of the node whose manager to use, or null for a private manager.</summary>
    public string? Node { get; init; }

    /// <summary>
    /// The full paths of directories whose files belong to each checkpoint, whichever process changes them. A restart
    /// restores them, also on another machine.
    /// </summary>
    public IReadOnlyList<string> Files { get; init; } = [];

    /// <summary>The full paths of files, directories and sockets whose writes need no protection, or null.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyList<string>? Ignored { get; init; }

    /// <summary>The node that stores the group's backup, or null.</summary>
    public string? Backup { get; init; }

    /// <summary>The group's doors. With any, it has a private network, and they are its only way out.</summary>
    [JsonInclude]
    internal IReadOnlyList<Door> Doors { get => field ?? []; init; }

    /// <summary>An IP address for the doors that moves with the program in a failover, or null.</summary>
    public string? Address { get; init; }

    /// <summary>
    /// The node that decides whether the primary or the backup continues when they lose contact, or null.
    /// </summary>
    public string? Witness { get; init; }

    /// <summary>With a witness: how long the backup may delay a checkpoint. 0 means two seconds.</summary>
    public int AloneAfterMs { get; init; }

    /// <summary>The "ADDRESS:PORT" where other nodes join the group with parts of their own, or null.</summary>
    public string? Listen { get; init; }

    /// <summary>The host that those nodes connect to, or null for the listening address.</summary>
    public string? ListenHost { get; init; }

    /// <summary>The group's home node, if this node has only a part of the group.</summary>
    public string? Home { get; init; }

    /// <summary>The last number of that part's address in the group's network.</summary>
    public int PartHost { get; init; }

    /// <summary>Distinguishes that part from earlier ones with the same address.</summary>
    public int PartTag { get; init; }

    /// <summary>A hash of the command with which 'artemis up' started the program, or null.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? CommandHash { get; init; }

    /// <summary>Where and why 'artemis up' started the program, or null.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal ProgramOrigin? Origin { get; init; }

    /// <summary>
    /// Only in a home's order to restart a part: nobody has accepted a loss. A home of 0.7.0 never says so.
    /// </summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool RefusesLoss { get; init; }

    /// <summary>This node's own options of 'artemis up', or null. They are neither stored nor sent.</summary>
    internal GroupSettings? OwnOptions { get; init; }

    /// <summary>For a backup: the node of --primary, or null. It is neither stored here nor sent.</summary>
    internal string? Primary { get; init; }

    /// <summary>Whether 'artemis up' has started the program, or serves it now.</summary>
    internal bool IsService => CommandHash is not null || OwnOptions is not null;

    /// <summary>Whether it is a service behind a door: each end that nobody has asked for is a crash.</summary>
    internal bool NeverEnds => IsService && Doors.Count > 0;

    /// <summary>The interval between periodic checkpoints, with the default of a group that has a door.</summary>
    internal int PeriodMs => EveryMs == 0 && Doors.Count > 0 ? DefaultEveryMs : EveryMs;

    /// <summary>Null: this is no part.</summary>
    internal PartName? Part => Home is null ? null : new PartName(PartHost, PartTag);

    /// <summary>Why a group cannot be kept so; null: it can.</summary>
    internal string? Contradiction => this switch
    {
        { Backup: not null, Node: null } =>
            "A backup on another node is reached through this node. Specify this node's data directory with --data.",
        { Listen: not null, Node: null } =>
            "Other nodes join a group through this node. Specify this node's data directory with --data.",
        { Listen: null, ListenHost: not null } => "--host tells other nodes where to join, so it needs --listen.",
        { Witness: not null, Backup: null } =>
            "A witness decides between this node and a backup. Specify --backup too.",
        { Witness: not null } when Witness == Backup =>
            "The witness must be a third node. It cannot also be the backup.",
        { AloneAfterMs: > 0, Witness: null } =>
            "Only a witness can allow a program to continue alone. Specify --witness.",
        { Address: not null } when !Doors.Any(door => door.LeadsIn) =>
            "--address is for an inbound door. Specify one with --door.",
        _ when Doors.CountBy(door => (door.LeadsIn ? door.Host : "", door.LeadsIn ? door.Port : door.InnerPort))
            .Any(same => same.Value > 1) =>
            "Two doors cannot listen on the same address and port. Give each outbound door its own port in the group.",
        _ => null,
    };

    /// <summary>The same for the home too; 0: the group is on one node.</summary>
    internal int OwnHost => Listen is null ? PartHost : HomeHost;

    internal bool HasOwnNetwork => Doors.Count > 0 || OwnHost > 0;

    /// <summary>What the group's Server is called on a node, be it its checkpoint server or its backup.</summary>
    /// <param name="node">The node.</param>
    /// <param name="folder">The group's.</param>
    /// <param name="adopted">For the Server of a part that the node keeps beside the home's checkpoints.</param>
    internal static string ServerNameOf(string node, GroupFolder folder, PartName? adopted = null)
    {
        ArgumentNullException.ThrowIfNull(folder);
        return adopted is null ? $"{node}.artemis-{folder.Name}" : $"{node}.artemis-{folder.Name}.{adopted}";
    }

    /// <summary>Reads the settings of a group, or returns null if it has none.</summary>
    /// <exception cref="InvalidDataException">The file does not contain valid settings.</exception>
    public static GroupSettings? Read(GroupFolder folder)
    {
        ArgumentNullException.ThrowIfNull(folder);
        string path = Path.Combine(folder.Root, FileName);
        try
        {
            return File.Exists(path)
                ? JsonSerializer.Deserialize(NodeFiles.ReadText(path), GroupSettingsJson.Default.GroupSettings)
                : null;
        }
        catch (JsonException e)
        {
            throw new InvalidDataException(
                $"'{path}' does not contain valid group settings ({e.Message}). Correct it, or remove the file.", e);
        }
    }

    /// <summary>What another node is told of them.</summary>
    internal byte[] ToBytes() => Encoding.UTF8.GetBytes(Text());

    /// <summary>What another node has told.</summary>
    /// <exception cref="InvalidDataException">It is something else.</exception>
    internal static GroupSettings Of(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, GroupSettingsJson.Default.GroupSettings)
                ?? throw new InvalidDataException("The other node sent no group settings.");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"The settings of the group arrived damaged: {e.Message}", e);
        }
    }

    internal void Write(string folder)
    {
        string marker = Path.Combine(folder, "has-backup"); // for the jacket: see ccr_guard.h
        if (Backup is null)
        {
            File.Delete(marker);
        }
        else if (!File.Exists(marker))
        {
            DurableFile.Replace(marker, []);
        }

        DurableFile.Replace(Path.Combine(folder, FileName), System.Text.Encoding.UTF8.GetBytes(Text() + "\n"));
    }

    private string Text() => JsonSerializer.Serialize(this, GroupSettingsJson.Default.GroupSettings);
}

/// <summary>How 'artemis up' started a program from its beginning.</summary>
/// <param name="Directory">The working directory.</param>
/// <param name="Node">The node, if the group has a backup.</param>
internal sealed record ProgramOrigin(string Directory, string? Node = null);

/// <summary>The generated serializer of group.json, which also works in native code.</summary>
[JsonSourceGenerationOptions(WriteIndented = true)]
[JsonSerializable(typeof(GroupSettings))]
internal sealed partial class GroupSettingsJson : JsonSerializerContext;
