using System.Globalization;
using System.Text;
using Ccr.Protocol;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>The directory of a group, DIR/groups/NAME. Creating the object does not touch the disk.</summary>
public sealed partial class GroupFolder
{
    private const int SocketBytesMax = 107;

    private readonly string _directory;

    /// <summary>Names the directory of a group.</summary>
    /// <param name="directory">The directory of all groups, DIR.</param>
    /// <param name="name">The group.</param>
    /// <exception cref="ArgumentException">The name is not valid, or the path is too long.</exception>
    public GroupFolder(string directory, string name)
    {
        if (!NodeName.TryParse(name, out _))
        {
            throw new ArgumentException(
                $"'{name}' is not a valid group name. Use 1 to 24 characters of a-z, 0-9 and '-'.");
        }

        Name = name;
        _directory = Path.GetFullPath(directory);
        Root = Path.Combine(Path.GetFullPath(directory), "groups", name);
        if (TooLong(ManagerSocket) is { } why)
        {
            throw new ArgumentException(why);
        }
    }

    /// <summary>The group's name.</summary>
    public string Name { get; }

    /// <summary>The directory's full path.</summary>
    public string Root { get; }

    /// <summary>True if the group exists.</summary>
    internal bool Exists => Directory.Exists(Root);

    /// <summary>The group as arguments of 'ccrctl artemis', quoted for a shell: "count --dir '/my data'".</summary>
    internal string InShell =>
        _directory == ArtemisFolder.Default ? Name : $"{Name} --dir {ShellWord.Quoted(_directory)}";

    /// <summary>Why this user cannot read the group. Null if it is readable, or does not exist.</summary>
    internal string? Forbidden => ForbiddenAt(Root) ?? ForbiddenAt(In("journal"));

    /// <summary>The path of the socket that jackets connect to.</summary>
    internal string Socket => In("artemis.sock");

    /// <summary>The data directory of the group's private manager.</summary>
    internal string Manager => In("manager");

    /// <summary>The path of the file that says how the program was launched.</summary>
    internal string LaunchRecord => In("launch");

    internal string ManagerSocket => Path.Combine(Manager, "manager.sock");

    internal string Segments => In("segments");

    internal string Plan => In("plan");

    /// <summary>The plans for a restart of several processes.</summary>
    internal string Plans => In("plans");

    internal string Unlinked => In("unlinked");

    /// <summary>The jacket's library that the group's program has loaded.</summary>
    internal string Library => Path.Combine(In("jacket"), "libjacket.so");

    /// <summary>Where files go that were made after the checkpoint of a restart.</summary>
    internal string Undone => In("undone");

    /// <summary>What the jacket keeps of files that the program changes between two checkpoints.</summary>
    internal UndoLog UndoLog => new(In("before"));

    private string MemberFile => In("member");

    private string ServerFile => In("server");

    /// <summary>Lists the groups in a directory.</summary>
    /// <exception cref="IOException">This user may not read the directory.</exception>
    internal static IReadOnlyList<GroupFolder> All(string directory)
    {
        string groups = Path.Combine(Path.GetFullPath(directory), "groups");
        if (ForbiddenAt(groups) is { } why)
        {
            throw new IOException(why);
        }

        return !Directory.Exists(groups)
            ? []
            : [.. Directory.EnumerateDirectories(groups).Select(Path.GetFileName).OfType<string>()
                .Where(name => NodeName.TryParse(name, out _)).Order()
                .Select(name => new GroupFolder(directory, name))];
    }

    /// <summary>The ID of the process that serves the group, or null.</summary>
    internal int? Server => ReadProcess(ServerFile);

    /// <summary>
    /// The program's process ID, or null if it is not running. If the launched process has exited and left others, this
    /// is process 1 of their namespace.
    /// </summary>
    internal int? Member => First ?? Init;

    /// <summary>The process that was launched, while it lives.</summary>
    internal int? First => ReadProcess(MemberFile);

    /// <summary>Process 1 of the program's namespace: it lives as long as any other one.</summary>
    internal int? Init => ReadProcess(In("init"));

    /// <summary>The manager's socket that the group's server was last started with, or null.</summary>
    internal string? LastManagerSocket =>
        File.Exists(In("manager-socket")) ? File.ReadAllText(In("manager-socket")).Trim() : null;

    /// <summary>The name of the group's Server when it was last started, or null.</summary>
    internal string? LastServerName =>
        File.Exists(In("server-name")) ? File.ReadAllText(In("server-name")).Trim() : null;

    /// <summary>
    /// Deletes all checkpoints. The private manager keeps its log, because other nodes may wait for its decisions.
    /// </summary>
    /// <exception cref="IOException">The group is being served, or a checkpoint is in doubt.</exception>
    internal void ForgetCheckpoints()
    {
        using (TakeLock())
        {
            using GroupStore store = GroupStore.Open(
                new DiskDirectory(Root), new DiskDirectory(Segments), new GroupSettings());
            if (store.Read(state => state.InDoubt.FirstOrDefault()) is { } doubtful)
            {
                throw new IOException(
                    $"Checkpoint {doubtful.Number} is in doubt. Restart the group first, so that it is resolved.");
            }

            LastEarlierSegment = store.Segments.SkipTo(LastEarlierSegment);
            store.Append(
                new CheckpointsDropped(store.Read(state => state.Checkpoints.Select(c => c.Number).ToArray())));
            store.Compact();
            ForgetRun();
            Array.ForEach(PartFolders, partFolder => partFolder.Remove());
            NoteEnded(false);
        }
    }

    /// <summary>Deletes the group's directory. The group must not be served any more.</summary>
    internal void Remove()
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.Delete(Root, recursive: true);
        }
        else
        {
            NamedFiles.RemoveTree(Root); // names of files that were moved aside may be in any encoding
        }
    }

    /// <summary>Replays the journal without changing it, whether or not the group is served.</summary>
    internal GroupState ReadState()
    {
        GroupState state = new();
        foreach (JournalRecord record in GroupJournal.Peek(new DiskDirectory(Root)))
        {
            state.Apply(record);
        }

        using CommitLogReader? log = CommitLogReader.Open(new DiskDirectory(Root), state, searches: false);
        log?.RecordsAfter(state.LastNumber).ForEach(state.Apply);
        return state;
    }

    /// <summary>The segments in the commit log, whether or not the group is served.</summary>
    internal List<SegmentBuffer> ReadLoggedSegments(GroupState state)
    {
        using CommitLogReader? log = CommitLogReader.Open(new DiskDirectory(Root), state, searches: false);
        return log?.ReadSegments() ?? [];
    }

    internal void NoteManager(string socket, string serverName)
    {
        File.WriteAllText(In("manager-socket"), socket + "\n");
        File.WriteAllText(In("server-name"), serverName + "\n");
    }

    /// <summary>Claims the group for this process until the result is disposed of.</summary>
    /// <exception cref="IOException">Another process serves it, or this system cannot.</exception>
    internal IDisposable Claim()
    {
        SupportedSystem.Require();
        return TakeLock();
    }

    private IDisposable TakeLock()
    {
        DurableFile.CreateDirectory(Root, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        FileStream claim;
        try
        {
            claim = new FileStream(In("lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException e) when (e is not DirectoryNotFoundException && !DiskFailure.Means(e))
        {
            string who = Server is { } pid ? $"process {pid}" : "another process";
            throw new IOException(
                $"The group '{Name}' is already served by {who}. Stop that process, or use another --group.", e);
        }

        WriteProcess(ServerFile, Environment.ProcessId);
        return claim;
    }

    /// <summary>
    /// A checkpoint in whose transaction no other resource takes part, so that nobody minds how it ends; 0: none such.
    /// </summary>
    internal long Alone => File.Exists(In("alone"))
        && long.TryParse(File.ReadAllText(In("alone")), CultureInfo.InvariantCulture, out long number)
            ? number
            : 0;

    internal void NoteAlone(long number) => DurableFile.Overwrite(
        In("alone"), Encoding.ASCII.GetBytes(number.ToString("D19", CultureInfo.InvariantCulture)));

    internal void NoteMember(int pid) => WriteProcess(MemberFile, pid);

    internal void NoteInit(int pid) => WriteProcess(In("init"), pid);

    internal string PlanOf(int innerPid) => Path.Combine(Plans, innerPid.ToString(CultureInfo.InvariantCulture));

    private static string? TooLong(string socket) => Encoding.UTF8.GetByteCount(socket) > SocketBytesMax
        ? $"'{socket}' is longer than the {SocketBytesMax} bytes that a socket path allows. Choose a shorter --dir."
        : null;

    /// <summary>What may not be looked at is not the same as what is not there.</summary>
    private static string? ForbiddenAt(string path)
    {
        try
        {
            if (File.GetAttributes(path).HasFlag(FileAttributes.Directory))
            {
                using IEnumerator<string> inside = Directory.EnumerateFileSystemEntries(path).GetEnumerator();
                inside.MoveNext();
            }
            else
            {
                File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete).Dispose();
            }

            return null;
        }
        catch (UnauthorizedAccessException)
        {
            return $"This user has no permission to read '{path}'. Run the command as the user who owns it.";
        }
        catch (IOException)
        {
            return null;
        }
    }

    private static int? ReadProcess(string file)
    {
        try
        {
            string[] words = File.ReadAllText(file).Split(' ', StringSplitOptions.TrimEntries);
            int pid = int.Parse(words[0], CultureInfo.InvariantCulture);
            return StartOf(pid) is { } start && start == words[1] ? pid : null;
        }
        catch (Exception e) when (e is IOException or FormatException or IndexOutOfRangeException)
        {
            return null;
        }
    }

    private static void WriteProcess(string file, int pid)
    {
        File.WriteAllText(file + ".fresh", $"{pid} {StartOf(pid)}\n");
        File.Move(file + ".fresh", file, overwrite: true);
    }

    /// <summary>
    /// When a process was started, in the kernel's own words; null when there is none, or only its zombie. One that
    /// has other threads is none yet: they run on, or are dying and still write.
    /// </summary>
    private static string? StartOf(int pid)
    {
        try
        {
            string stat = File.ReadAllText($"/proc/{pid}/stat");
            string[] words = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return words[0] is "Z" or "X" && int.Parse(words[17], CultureInfo.InvariantCulture) <= 1 ? null : words[19];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private string In(string name) => Path.Combine(Root, name);
}
