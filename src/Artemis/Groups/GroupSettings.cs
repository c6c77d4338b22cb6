using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>How a group is kept: group.json in its folder.</summary>
public sealed record GroupSettings
{
    internal const string FileName = "group.json";

    /// <summary>How many committed checkpoints can be restarted from; older ones are folded.</summary>
    public int Keep { get; init; } = 3;

    /// <summary>Octets that the group's segments may have on the disk; 0: as many as there are.</summary>
    public long SpaceLimitOctets { get; init; }

    /// <summary>A checkpoint is taken so often; 0: only when an action asks for it.</summary>
    public int EveryMs { get; init; }

    /// <summary>The oldest kept checkpoint is folded when it builds on so many segments.</summary>
    public int ChainMax { get; init; } = 16;

    /// <summary>The data folder of the node whose manager decides; null: the group's own manager.</summary>
    public string? Node { get; init; }

    /// <summary>
    /// Folders whose files belong to each checkpoint, whoever changes them: full paths. A restart puts them back, on
    /// another machine too.
    /// </summary>
    public IReadOnlyList<string> Files { get; init; } = [];

    /// <summary>The node that keeps the group's backup; null: none does.</summary>
    public string? Backup { get; init; }

    /// <summary>Its only ways to the outside, if it has any: it has a network of its own then.</summary>
    public IReadOnlyList<Door> Doors { get => field ?? []; init; }

    /// <summary>An IP address that the machine has where the program runs, for its doors; null: none.</summary>
    public string? Address { get; init; }

    /// <summary>The node that decides who goes on when primary and backup lose each other; null: none does.</summary>
    public string? Witness { get; init; }

    /// <summary>With a witness: how long the backup may keep a checkpoint waiting; 0: two seconds.</summary>
    public int AloneAfterMs { get; init; }

    /// <summary>Where other nodes join the group with parts of their own, "ADDRESS:PORT"; null: none can.</summary>
    public string? Listen { get; init; }

    /// <summary>What they connect to; null: the address that is listened on.</summary>
    public string? ListenHost { get; init; }

    /// <summary>The node that has the group, where this is only a part of it.</summary>
    public string? Home { get; init; }

    /// <summary>The last number of that part's address in the group's network.</summary>
    public int PartHost { get; init; }

    /// <summary>Tells that part from others that have had its address.</summary>
    public int PartTag { get; init; }

    /// <summary>Null: this is no part.</summary>
    internal PartName? Part => Home is null ? null : new PartName(PartHost, PartTag);

    /// <summary>Why a group cannot be kept so, in a sentence; null: it can.</summary>
    internal string? Contradiction => this switch
    {
        { Backup: not null, Node: null } =>
            "A backup on another node is reached through this one: name this node's data folder with --data.",
        { Listen: not null, Node: null } =>
            "Other nodes join a group through this one: name this node's data folder with --data.",
        { Listen: null, ListenHost: not null } => "--host tells other nodes where to join: it needs --listen.",
        { Witness: not null, Backup: null } => "A witness decides between this node and a backup: name that, too.",
        { Witness: not null } when Witness == Backup => "The witness is a third node: it cannot keep the backup.",
        { AloneAfterMs: > 0, Witness: null } => "Only a witness can allow a program to go on alone: name one.",
        { Address: not null } when !Doors.Any(door => door.LeadsIn) =>
            "An address that goes with the group is for a door that leads in: name one.",
        _ when Doors.CountBy(door => (door.LeadsIn ? door.Host : "", door.LeadsIn ? door.Port : door.InnerPort))
            .Any(same => same.Value > 1) => "Two doors cannot listen at the same address and port.",
        _ => null,
    };

    /// <summary>The same for the home too; 0: the group is on one node.</summary>
    internal int OwnHost => Listen is null ? PartHost : PartsNetwork.HomeHost;

    internal bool HasOwnNetwork => Doors.Count > 0 || OwnHost > 0;

    /// <summary>What the group's Server is called on a node, be it its checkpoint server or its backup.</summary>
    /// <param name="node">The node.</param>
    /// <param name="folder">The group's.</param>
    /// <param name="lodger">For the Server of a part that the node keeps beside the home's checkpoints.</param>
    internal static string ServerNameOf(string node, GroupFolder folder, PartName? lodger = null)
    {
        ArgumentNullException.ThrowIfNull(folder);
        return lodger is null ? $"{node}.artemis-{folder.Name}" : $"{node}.artemis-{folder.Name}.{lodger}";
    }

    /// <summary>The settings of a group, or null when it has none.</summary>
    /// <exception cref="InvalidDataException">The file holds something else.</exception>
    public static GroupSettings? Read(GroupFolder folder)
    {
        ArgumentNullException.ThrowIfNull(folder);
        string path = Path.Combine(folder.Root, FileName);
        try
        {
            return File.Exists(path)
                ? JsonSerializer.Deserialize(File.ReadAllText(path), GroupSettingsForm.Default.GroupSettings)
                : null;
        }
        catch (JsonException e)
        {
            throw new InvalidDataException(
                $"'{path}' does not hold the settings of a group ({e.Message}): correct it, or remove the file.", e);
        }
    }

    /// <summary>What another node is told of them.</summary>
    internal byte[] ToOctets() => Encoding.UTF8.GetBytes(Text());

    /// <summary>What another node has told.</summary>
    /// <exception cref="InvalidDataException">It is something else.</exception>
    internal static GroupSettings Of(ReadOnlySpan<byte> octets)
    {
        try
        {
            return JsonSerializer.Deserialize(octets, GroupSettingsForm.Default.GroupSettings)
                ?? throw new InvalidDataException("The other node has told no settings of the group.");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"The settings of the group arrived damaged: {e.Message}", e);
        }
    }

    internal void Write(string folder)
    {
        string path = Path.Combine(folder, FileName);
        File.WriteAllText(path + ".fresh", Text() + "\n");
        File.Move(path + ".fresh", path, overwrite: true);
    }

    private string Text() => JsonSerializer.Serialize(this, GroupSettingsForm.Default.GroupSettings);
}

/// <summary>The form of group.json, made when Ccr is built: a program without a compiler reads it too.</summary>
[JsonSourceGenerationOptions(WriteIndented = true)]
[JsonSerializable(typeof(GroupSettings))]
internal sealed partial class GroupSettingsForm : JsonSerializerContext;
