namespace Ccr.Artemis;

/// <summary>One checkpoint of a group, for people.</summary>
/// <param name="Number">When it was taken, in the group's own count.</param>
/// <param name="Status">What it has come to.</param>
/// <param name="Action">The action, where the journal has it.</param>
/// <param name="Figures">What it cost.</param>
/// <param name="IsNext">True for the one that a restart would take.</param>
public sealed record CheckpointReport(
    long Number, CheckpointStatus Status, string? Action, CheckpointFigures Figures, bool IsNext);

/// <summary>A group, as it lies on the disk. Making one changes nothing there.</summary>
/// <param name="Name">The group.</param>
/// <param name="Program">The program's process, or null.</param>
/// <param name="Server">The process that serves it, or null.</param>
/// <param name="Octets">What its segments have on the disk.</param>
/// <param name="Checkpoints">The checkpoints, the oldest first.</param>
public sealed record GroupReport(
    string Name, int? Program, int? Server, long Octets, IReadOnlyList<CheckpointReport> Checkpoints)
{
    /// <summary>Its doors, as they were asked for.</summary>
    public IReadOnlyList<Door> Doors { get; init; } = [];

    /// <summary>What they cost; null: none runs.</summary>
    public DoorReport? DoorFigures { get; init; }

    /// <summary>What this node is to the group; null: it has no witness.</summary>
    public PairingRole? Role { get; init; }

    /// <summary>The addresses of the parts whose checkpoints this node keeps beside the home's.</summary>
    public IReadOnlyList<string> Parts { get; init; } = [];

    /// <summary>Reads a group, whether it is served or not.</summary>
    /// <exception cref="InvalidDataException">Its journal is damaged.</exception>
    public static GroupReport Read(GroupFolder folder)
    {
        ArgumentNullException.ThrowIfNull(folder);
        GroupState state = StateOf(folder);
        long next = state.Candidates.LastOrDefault()?.Number ?? 0;
        GroupFolder[] lodgings = folder.Lodgings;
        long octets = OctetsOf(lodgings.Append(folder).Where(one => Directory.Exists(one.Segments))
            .SelectMany(one => new DirectoryInfo(one.Segments).EnumerateFiles("*" + SegmentFile.Ending)));
        return new GroupReport(
            folder.Name, folder.Member, folder.Server, octets,
            [.. state.Checkpoints.Select(c => new CheckpointReport(
                c.Number, c.Status, c.Action?.ToString(), c.Figures, c.Number == next))])
        {
            Doors = DoorsOf(folder),
            DoorFigures = DoorReport.Read(folder),
            Role = Pairing.Read(folder)?.Role,
            Parts = [.. lodgings.Select(one => PartsNetwork.AddressOf(one.Part!.Host)).Distinct()],
        };
    }

    internal static GroupState StateOf(GroupFolder folder)
    {
        GroupState state = new();
        foreach (JournalRecord record in GroupJournal.Peek(new DiskFolder(folder.Root)))
        {
            state.Apply(record);
        }

        return state;
    }

    /// <summary>What files have together: one that whoever serves the group has folded meanwhile has nothing.</summary>
    internal static long OctetsOf(IEnumerable<FileInfo> segments) => segments.Sum(file =>
    {
        try
        {
            return file.Length;
        }
        catch (FileNotFoundException)
        {
            return 0;
        }
    });

    private static IReadOnlyList<Door> DoorsOf(GroupFolder folder)
    {
        try
        {
            return GroupSettings.Read(folder)?.Doors ?? [];
        }
        catch (InvalidDataException)
        {
            return []; // who needs the settings says what is wrong with them
        }
    }
}
