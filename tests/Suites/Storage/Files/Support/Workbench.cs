using System.Text;
using Ccr.Common.Utilities;
using Ccr.Core.Protocol.Messages.Profile;
using Ccr.FileServer.Redo;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Store;
using Ccr.Storage.Tests.Files.Support;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Tests.Support;

/// <summary>A root, a state folder, and a store on them that can be closed and opened again.</summary>
internal sealed class Workbench : IDisposable
{
    private readonly string _folder;
    private readonly Dictionary<(AtomicActionId, long), JournalPosition?> _votes = [];
    private ulong _counter;

    internal Workbench(string? below = null)
    {
        _folder = below is null
            ? Directory.CreateTempSubdirectory("ccr-files-").FullName
            : Path.Combine(below, "bench");
        Directory.CreateDirectory(Root);
    }

    internal static ManagerIdentity Manager { get; } = new(NodeName.Parse("osaka"), new LogIdentity(7), 3);

    /// <summary>False: as on NFS.</summary>
    internal bool CanRename { get; init; } = true;

    internal string Root => Path.Combine(_folder, "root");

    internal string State => Path.Combine(_folder, "state");

    internal string NotesFile => Path.Combine(_folder, "commits");

    internal FileWriter Writer { get; init; } = new();

    /// <summary>When the machine was started.</summary>
    internal DateTimeOffset Booted { get; set; } = DateTimeOffset.UnixEpoch;

    internal FileStore Store { get; private set; } = null!;

    internal FakeTimeProvider Time { get; } = new();

    internal List<string> Warnings { get; } = [];

    internal List<string> Failures { get; } = [];

    /// <summary>Called at every fault point; throws to make a write fail.</summary>
    internal Action<FaultPoint> Fault { get; set; } = _ => { };

    internal string this[string path]
    {
        get
        {
            using SafeFileHandle file = Open(path, Libc.OpenReadOnly);
            return Encoding.UTF8.GetString(Disk.ReadAll(file));
        }

        set
        {
            using SafeFileHandle file = Open(path, Libc.OpenReadWrite | Libc.OpenCreate);
            Disk.SetLength(file, 0, path);
            Disk.WriteAt(file, 0, Encoding.UTF8.GetBytes(value), path);
        }
    }

    /// <summary>As a program that looks at no lock: the base library's own file calls respect flock.</summary>
    internal SafeFileHandle Open(string path, int flags) => OperatingSystem.IsWindows()
        ? Disk.Open(Path.Combine(Root, path))
        : Libc.OpenWithoutLock(Path.Combine(Root, path), flags, 0x1A4);

    internal bool Has(string path) => File.Exists(Path.Combine(Root, path));

    /// <summary>Puts another file in the place of one, as programs do that save by a rename.</summary>
    internal void Swap(string path, string content)
    {
        File.WriteAllText(Path.Combine(Root, "swap"), content);
        File.Move(Path.Combine(Root, "swap"), Path.Combine(Root, path), overwrite: true);
    }

    internal string[] StateFiles(string prefix) =>
        [.. Directory.GetFiles(State, prefix + "*").Select(path => Path.GetFileName(path))];

    internal async Task<Workbench> OpenAsync(int waitLimitMs = 2_000, long storeOctetsMax = FileLimits.StoreOctetsMax)
    {
        Store = await FileStore.OpenAsync(new FileStoreOptions
        {
            Root = Root,
            StateFolder = State,
            NotesFile = NotesFile,
            Booted = Booted,
            Writer = Writer,
            WaitLimitMs = waitLimitMs,
            StoreOctetsMax = storeOctetsMax,
            Time = Time,
            Random = new Random(5),
            Logger = new DelegateLogger(Warnings.Add),
            Failed = Failures.Add,
            Fault = point => Fault(point),
            NewName = new NewName(CanRename),
        });
        return this;
    }

    internal Task<Workbench> ReopenAsync()
    {
        Store.Dispose();
        return OpenAsync();
    }

    internal AtomicActionId NewAction() => new(AeTitle.Of(NodeName.Parse("tokyo")), Suffix.OfCounter(1, ++_counter));

    internal static BranchId Branch(long number = 1) =>
        new(AeTitle.Of(NodeName.Parse("osaka")), Suffix.OfInteger(number));

    /// <summary>A new action with one branch begun.</summary>
    internal AtomicActionId Begin()
    {
        AtomicActionId action = NewAction();
        Assert.Equal(AnswerKind.Begun, Store.Begin(action, Branch()).Kind);
        return action;
    }

    internal Task<FilesMessage> Ask(AtomicActionId action, string path, FileOperation operation) =>
        Store.ServeAsync(Request(Store, action, path, operation)).AsTask();

    /// <summary>A request that is a whole call.</summary>
    internal static FilesRequest Request(FileStore store, AtomicActionId action, string path, FileOperation call) =>
        new(1, action, store.Incarnation, path, call) { Following = call is ReadFile ? null : 0 };

    internal async Task<FilesReply> Do(AtomicActionId action, string path, FileOperation operation)
    {
        FilesMessage answer = await Ask(action, path, operation);
        return answer as FilesReply ?? throw new InvalidOperationException(answer.ToString());
    }

    internal async Task<Refusal> Refused(AtomicActionId action, string path, FileOperation operation) =>
        Assert.IsType<FilesRefused>(await Ask(action, path, operation)).Refusal;

    internal Task<FilesReply> Replace(AtomicActionId action, string path, string content) =>
        Do(action, path, new ReplaceFile(Encoding.UTF8.GetBytes(content)));

    internal async Task<string?> Read(AtomicActionId action, string path, bool forUpdate = false)
    {
        FilesReply reply = await Do(action, path, new ReadFile(forUpdate, 0, 1 << 20));
        return reply.Exists ? Encoding.UTF8.GetString(reply.Content.Span) : null;
    }

    /// <summary>Keeps the position of the vote for the commit, as a manager does.</summary>
    internal BranchAnswer Prepare(AtomicActionId action, long branch = 1)
    {
        BranchAnswer vote = Store.Prepare(action, Branch(branch), Manager);
        lock (_votes)
        {
            _votes.TryAdd((action, branch), Store.PositionOf(action, Branch(branch)));
        }

        return vote;
    }

    internal BranchAnswer Commit(AtomicActionId action, long branch = 1)
    {
        JournalPosition? prepared;
        lock (_votes)
        {
            prepared = _votes.GetValueOrDefault((action, branch));
        }

        return Store.Commit(action, Branch(branch), Manager, prepared);
    }

    internal BranchAnswer CommitOnePhase(AtomicActionId action) => Store.CommitOnePhase(action, Branch(), Manager);

    /// <summary>Gives an order, and kills the Server at a point of it. Returns the answer if it passes none.</summary>
    internal BranchAnswer? KillAt(Func<FaultPoint, bool> point, Func<BranchAnswer> order)
    {
        StateCopy? left = null;
        Fault = at =>
        {
            if (left is null && point(at))
            {
                left = new StateCopy(this);
                throw new OperationCanceledException();
            }
        };
        try
        {
            return order();
        }
        catch (OperationCanceledException)
        {
            Store.Dispose();
            left!.PutBack(withNotes: true);
            return null;
        }
        finally
        {
            Fault = _ => { };
        }
    }

    /// <summary>Ends the Server, and takes back what its stop has written.</summary>
    internal void Kill()
    {
        StateCopy left = new(this);
        Store.Dispose();
        left.PutBack(withNotes: true);
    }

    internal BranchAnswer Rollback(AtomicActionId action, long branch = 1) =>
        Store.Rollback(action, Branch(branch), Manager);

    public void Dispose()
    {
        Store?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
