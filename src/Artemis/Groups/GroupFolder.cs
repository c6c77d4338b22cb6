using System.Globalization;
using System.Text;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>Where a group keeps its things: DIR/groups/NAME. Making one touches nothing.</summary>
public sealed partial class GroupFolder
{
    private const int SocketOctetsMax = 107;

    private readonly string _directory;

    /// <summary>The folder of a group.</summary>
    /// <param name="directory">DIR.</param>
    /// <param name="name">The group.</param>
    /// <exception cref="ArgumentException">The name cannot be one; the message says why.</exception>
    public GroupFolder(string directory, string name)
    {
        if (!NodeName.TryParse(name, out _))
        {
            throw new ArgumentException(
                $"'{name}' cannot name a group: use 1 to 24 characters of a-z, 0-9 and '-'.");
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

    /// <summary>The folder.</summary>
    public string Root { get; }

    /// <summary>True when there is such a group.</summary>
    public bool Exists => Directory.Exists(Root);

    /// <summary>
    /// The group as the commands of ccrctl artemis are told it, ready for a shell: "count --dir '/my data'".
    /// </summary>
    public string InShell =>
        _directory == ArtemisFolder.Default ? Name : $"{Name} --dir {ShellWord.Quoted(_directory)}";

    /// <summary>Why this user cannot look at the group, in a sentence; null: he can, or there is none.</summary>
    public string? Forbidden => ForbiddenAt(Root) ?? ForbiddenAt(In("journal"));

    /// <summary>Where jackets connect.</summary>
    public string Socket => In("artemis.sock");

    /// <summary>The folder of the group's own manager.</summary>
    public string Manager => In("manager");

    /// <summary>What a restart needs to start the program the same way.</summary>
    public string LaunchRecord => In("launch");

    internal string ManagerSocket => Path.Combine(Manager, "manager.sock");

    internal string Segments => In("segments");

    internal string Plan => In("plan");

    /// <summary>Of the processes of a cut.</summary>
    internal string Plans => In("plans");

    internal string Unlinked => In("unlinked");

    /// <summary>The jacket's library that the group's program wears.</summary>
    internal string Library => Path.Combine(In("jacket"), "libjacket.so");

    /// <summary>Where files go that were made after the checkpoint of a restart.</summary>
    internal string Undone => In("undone");

    /// <summary>What the jacket keeps of files that the program changes between two checkpoints.</summary>
    internal FilesBefore Before => new(In("before"));

    private string MemberFile => In("member");

    private string ServerFile => In("server");

    /// <summary>The groups in a folder.</summary>
    /// <exception cref="IOException">This user may not look there.</exception>
    public static IReadOnlyList<GroupFolder> All(string directory)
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

    /// <summary>The process that serves the group now, or null.</summary>
    public int? Server => ReadProcess(ServerFile);

    /// <summary>
    /// The program that runs under the jacket now, or null: the process that was launched, or, where that has ended and
    /// left others, the one that all of them end with.
    /// </summary>
    public int? Member => First ?? Init;

    /// <summary>The process that was launched, while it lives.</summary>
    internal int? First => ReadProcess(MemberFile);

    /// <summary>Process 1 of the program's namespace: it lives as long as any other one.</summary>
    internal int? Init => ReadProcess(In("init"));

    /// <summary>The manager's socket that the group's server was last started with, or null.</summary>
    public string? LastManagerSocket =>
        File.Exists(In("manager-socket")) ? File.ReadAllText(In("manager-socket")).Trim() : null;

    /// <summary>The name of the group's Server when it was last started, or null.</summary>
    public string? LastServerName =>
        File.Exists(In("server-name")) ? File.ReadAllText(In("server-name")).Trim() : null;

    /// <summary>
    /// Forgets all checkpoints; the group's manager keeps its log, for others may wait for its decisions.
    /// </summary>
    /// <exception cref="IOException">Somebody serves the group, or a checkpoint is in doubt.</exception>
    public void ForgetCheckpoints()
    {
        using (Claim())
        {
            using GroupStore store = GroupStore.Open(
                new DiskFolder(Root), new DiskFolder(Segments), new GroupSettings());
            if (store.Read(state => state.Doubtful.FirstOrDefault()) is { } doubtful)
            {
                throw new IOException(
                    $"Checkpoint {doubtful.Number} is in doubt: restart the group first, so that it is settled.");
            }

            store.Note(new Dropped(store.Read(state => state.Checkpoints.Select(c => c.Number).ToArray())));
            store.Compact();
            Before.Clear();
            Array.ForEach(Lodgings, lodging => lodging.Remove());
            NoteEnded(false);
        }
    }

    /// <summary>Removes the group with all that it keeps: nobody serves it any more.</summary>
    public void Remove()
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

    internal void NoteManager(string socket, string serverName)
    {
        File.WriteAllText(In("manager-socket"), socket + "\n");
        File.WriteAllText(In("server-name"), serverName + "\n");
    }

    /// <summary>Claims the group for this process until the result is disposed of.</summary>
    /// <exception cref="IOException">Another process serves it.</exception>
    internal IDisposable Claim()
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(Root);
        }
        else
        {
            Directory.CreateDirectory(
                Root, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }

        FileStream claim;
        try
        {
            claim = new FileStream(In("lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException e) when (e is not DirectoryNotFoundException)
        {
            string who = Server is { } pid ? $"process {pid}" : "another process";
            throw new IOException(
                $"The group '{Name}' is served by {who} already: end that one, or use another --group.", e);
        }

        WriteProcess(ServerFile, Environment.ProcessId);
        return claim;
    }

    /// <summary>
    /// A checkpoint in whose action no other resource takes part, so that nobody minds how it ends; 0: none such.
    /// </summary>
    internal long Alone => File.Exists(In("alone"))
        && long.TryParse(File.ReadAllText(In("alone")), CultureInfo.InvariantCulture, out long number)
            ? number
            : 0;

    /// <summary>In place, and always as long: a new file for each checkpoint would cost a write to the disk.</summary>
    internal void NoteAlone(long number)
    {
        using SafeFileHandle file = File.OpenHandle(In("alone"), FileMode.OpenOrCreate, FileAccess.Write);
        RandomAccess.Write(file, Encoding.ASCII.GetBytes(number.ToString("D19", CultureInfo.InvariantCulture)), 0);
    }

    internal void NoteMember(int pid) => WriteProcess(MemberFile, pid);

    internal void NoteInit(int pid) => WriteProcess(In("init"), pid);

    internal string PlanOf(int innerPid) => Path.Combine(Plans, innerPid.ToString(CultureInfo.InvariantCulture));

    internal void NoMember() => File.Delete(MemberFile);

    private static string? TooLong(string socket) => Encoding.UTF8.GetByteCount(socket) > SocketOctetsMax
        ? $"'{socket}' is longer than the {SocketOctetsMax} bytes that a socket's path may have: "
            + "choose a shorter --dir."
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
            return $"This user may not look into '{path}': ask as the one whose programs it keeps.";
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
