using System.Diagnostics.CodeAnalysis;
using Ccr.Client;

namespace Ccr.CcrManager;

/// <summary>
/// A temporary directory for a manager's trace and its socket, through which ccrctl reaches it. Where none can be
/// created, the path only names the manager within this process.
/// </summary>
internal sealed class SocketDirectory : IDisposable
{
    private const string Prefix = "ccr-", CheckpointMark = "checkpointed";

    /// <summary>A younger directory may not be locked yet.</summary>
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(10);

    private static readonly string[] Contents =
    [
        "trace/trace.0", "trace/trace.1", "manager.sock", "location.sock", "location.servers", "location.servers.new",
    ];

    private readonly FileStream? _lock;

    private SocketDirectory(NodeLayout layout, bool wasCreated, FileStream? held) =>
        (Layout, WasCreated, _lock) = (layout, wasCreated, held);

    public NodeLayout Layout { get; }

    /// <summary>False if the directory was never created, or if a cleaner of temporary files has deleted it.</summary>
    public bool Exists => WasCreated && Directory.Exists(Layout.Root);

    private bool WasCreated { get; }

    public static SocketDirectory Create() => Create(CheckpointNotice.IsCheckpointed);

    /// <param name="isCheckpointed">The process may be restored after its death, and then needs the directory.</param>
    public static SocketDirectory Create(bool isCheckpointed)
    {
        try
        {
            NodeLayout layout = new(Directory.CreateTempSubdirectory(Prefix).FullName);
            if (isCheckpointed)
            {
                File.WriteAllBytes(Path.Combine(layout.Root, CheckpointMark), []);
            }

            return new SocketDirectory(layout, true, Lock(layout, FileMode.CreateNew));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return None();
        }
    }

    public static SocketDirectory None() => new(new NodeLayout($"/ccr-in-process-{Guid.NewGuid():N}"), false, null);

    /// <summary>Deletes the directories of killed processes, whose traces would fill the disk.</summary>
    public static void DeleteStale() => Try(() =>
    {
        foreach (DirectoryInfo found in new DirectoryInfo(Path.GetTempPath()).EnumerateDirectories($"{Prefix}??????"))
        {
            Try(() => DeleteIfStale(found));
        }
    });

    /// <summary>The same directory, for a user that must not delete it.</summary>
    public SocketDirectory Borrow() => new(Layout, WasCreated, held: null);

    public void Dispose()
    {
        _lock?.Dispose();
        if (_lock is not null && Exists)
        {
            Try(() => Directory.Delete(Layout.Root, recursive: true));
        }
    }

    private static FileStream Lock(NodeLayout layout, FileMode mode) =>
        new(layout.TemporaryMark, mode, FileAccess.Write, FileShare.None, bufferSize: 0);

    /// <summary>Deletes only files with known names, because anybody can create a directory here.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "It compares with the time of a file.")]
    private static void DeleteIfStale(DirectoryInfo found)
    {
        NodeLayout layout = new(found.FullName);
        FileInfo mark = new(layout.TemporaryMark);
        if (!mark.Exists || found.LinkTarget is not null || DateTime.UtcNow - mark.LastWriteTimeUtc < StaleAfter
            || new DirectoryInfo(layout.TraceDirectory).LinkTarget is not null
            || File.Exists(Path.Combine(layout.Root, CheckpointMark)))
        {
            return;
        }

        Lock(layout, FileMode.Open).Dispose(); // throws while the directory's process runs
        foreach (string file in Contents.Select(name => Path.Combine(layout.Root, name))
            .Concat([layout.LocationAddressFile, layout.ManagerAddressFile, mark.FullName]))
        {
            Try(() => File.Delete(file));
        }

        Try(() => Directory.Delete(layout.TraceDirectory));
        found.Delete();
    }

    private static void Try(Action delete)
    {
        try
        {
            delete();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory is in use, or belongs to another user.
        }
    }
}
