namespace Ccr.Artemis;

/// <summary>One checkpoint in a <see cref="GroupReport"/>.</summary>
/// <param name="Number">The checkpoint's number. Numbers increase within a group.</param>
/// <param name="Status">Its state.</param>
/// <param name="Action">Its transaction, if the journal names one.</param>
/// <param name="Figures">Its measurements.</param>
/// <param name="IsNext">True for the checkpoint that a restart would use.</param>
internal sealed record CheckpointReport(
    long Number, CheckpointStatus Status, string? Action, CheckpointFigures Figures, bool IsNext);

/// <summary>The state of a group, as read from its directory. Reading it changes nothing.</summary>
/// <param name="Name">The group.</param>
/// <param name="Program">The program's process ID, or null if it is not running.</param>
/// <param name="Server">The process ID of its checkpoint server or backup, or null.</param>
/// <param name="Octets">The size of its segments on disk, in bytes.</param>
/// <param name="Checkpoints">The checkpoints, oldest first.</param>
internal sealed record GroupReport(
    string Name, int? Program, int? Server, long Octets, IReadOnlyList<CheckpointReport> Checkpoints)
{
    /// <summary>The configured doors.</summary>
    public IReadOnlyList<Door> Doors { get; init; } = [];

    /// <summary>The doors' statistics, or null if no door process is running.</summary>
    public DoorReport? DoorFigures { get; init; }

    /// <summary>This node's role, or null if the group has no witness.</summary>
    public PairingRole? Role { get; init; }

    /// <summary>The addresses of the parts whose checkpoints this node stores beside the home's.</summary>
    public IReadOnlyList<string> Parts { get; init; } = [];

    /// <summary>Reads a group, whether or not it is being served.</summary>
    /// <exception cref="InvalidDataException">Its journal is damaged.</exception>
    public static GroupReport Read(GroupFolder folder)
    {
        ArgumentNullException.ThrowIfNull(folder);
        GroupState state = folder.ReadState();
        long next = state.Candidates.LastOrDefault()?.Number ?? 0;
        GroupFolder[] partFolders = folder.PartFolders;
        long bytes = BytesOf(partFolders.Append(folder).Where(one => Directory.Exists(one.Segments))
            .SelectMany(one => new DirectoryInfo(one.Segments).EnumerateFiles("*" + SegmentFile.Ending)));
        return new GroupReport(
            folder.Name, folder.Member, folder.Server, bytes,
            [.. state.Checkpoints.Select(c => new CheckpointReport(
                c.Number, c.Status, c.Action?.ToString(), c.Figures, c.Number == next))])
        {
            Doors = DoorsOf(folder),
            DoorFigures = DoorReport.Read(folder),
            Role = Pairing.Read(folder)?.Role,
            Parts = [.. partFolders.Select(one => PartsNetwork.AddressOf(one.Part!.Host)).Distinct()],
        };
    }

    /// <summary>The total size of files. One that was compacted away meanwhile counts as empty.</summary>
    internal static long BytesOf(IEnumerable<FileInfo> segments) => segments.Sum(file =>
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
