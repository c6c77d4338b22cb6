using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Files.Service;

/// <summary>
/// The file Server of one node: the store, its sockets for Clients, and its session with the CCR Manager. Locks of
/// prepared branches are held before the first socket is open.
/// </summary>
internal sealed class FileService : IAsyncDisposable
{
    private readonly FileStore _store;
    private readonly FrameListener _local;
    private readonly FrameListener _remote;
    private readonly CcrServer _server;
    private int _disposed;

    private FileService(FileStore store, FrameListener local, FrameListener remote, CcrServer server)
    {
        _store = store;
        _local = local;
        _remote = remote;
        _server = server;
    }

    /// <summary>Where Clients reach it: the Unix socket, then TCP.</summary>
    internal IReadOnlyList<string> Addresses => [_local.Address, _remote.Address];

    /// <summary>Ends when the manager knows the Server and all that it found.</summary>
    internal Task Registered => _server.Registered;

    /// <summary>Which start this is.</summary>
    internal long Incarnation => _store.Incarnation;

    private DiskWatch[] Watches { get; init; } = [];

    /// <summary>Begins to serve.</summary>
    /// <param name="options">Checked here.</param>
    /// <param name="time">The clock.</param>
    /// <param name="log">The log.</param>
    /// <param name="failed">Told when the process has to stop, because an outcome is unknown.</param>
    /// <param name="cancellation">Ends the start, which may wait for a file that another process has locked.</param>
    /// <exception cref="ArgumentException">The options are wrong; the message is a sentence for the user.</exception>
    /// <exception cref="IOException">It cannot start; the message is a sentence for the user.</exception>
    internal static async Task<FileService> StartAsync(
        FileServerOptions options, TimeProvider time, ILogger log, Action<string> failed,
        CancellationToken cancellation)
    {
        if (options.Complaint() is { } complaint)
        {
            throw new ArgumentException(complaint);
        }

        FileStore store = await FileStore.OpenAsync(
            new FileStoreOptions
            {
                Name = options.ServerName,
                Root = options.RootFolder,
                StateFolder = options.StateFolder,
                NotesFile = options.NotesFile,
                WaitLimitMs = options.WaitLimitMs,
                WaitJitterPercent = options.WaitJitterPercent,
                DiskThreads = options.DiskThreads,
                Time = time,
                Logger = log,
                Failed = failed,
            },
            cancellation).ConfigureAwait(false);
        try
        {
            return await ListenAsync(store, options, time, log).ConfigureAwait(false);
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    /// <summary>Stops. What is prepared is kept for the next start; all else is rolled back.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        await _server.DisposeAsync().ConfigureAwait(false);
        await _local.DisposeAsync().ConfigureAwait(false);
        await _remote.DisposeAsync().ConfigureAwait(false);
        Array.ForEach(Watches, one => one.Dispose());
        _store.Dispose();
    }

    private static async Task<FileService> ListenAsync(
        FileStore store, FileServerOptions options, TimeProvider time, ILogger log)
    {
        NodeLayout layout = new(options.Data);
        SocketAccess access = SocketAccess.Of(options.Access);
        FilesSink sink = new(store, access, log);
        FrameListenerOptions listening = new() { Log = line => log.FilesListener(line), Time = time };
        string listen = FrameAddress.ParseListen(options.Listen).ToString();
        FrameListener remote = FrameListener.Start(listen, sink, listening with
        {
            Credentials = NodeCredentials.OfNode(layout.Tls),
            ApplicationsToo = true,
            Access = access,
            Host = options.Host,
            AnnouncedPort = options.AnnouncedPort,
        });
        FrameListener? local = null;
        DiskWatch[] watches =
        [
            new(options.RootFolder, layout.Root, FreeSpace.Of, log),
            new(options.StateFolder, layout.Root, FreeSpace.Of, log),
        ];
        try
        {
            local = FrameListener.Start(
                "unix:" + layout.FilesSocket, sink, listening with { GroupId = access.GroupId });
            NodeLayout.WriteAddress(layout.FilesAddressFile, remote.Address);
            CcrServer server = CcrServer.Start(
                ServerOptions(store, options, layout, [local.Address, remote.Address], time, log) with
                {
                    Health = findings =>
                    {
                        Array.ForEach(watches, one => one.Check(findings));
                        store.CheckJournal(findings);
                        store.ReadWaiters(findings);
                    },
                },
                new FileBranches(store));
            return new FileService(store, local, remote, server) { Watches = watches };
        }
        catch
        {
            Array.ForEach(watches, one => one.Dispose());
            if (local is not null)
            {
                await local.DisposeAsync().ConfigureAwait(false);
            }

            await remote.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private static CcrServerOptions ServerOptions(
        FileStore store, FileServerOptions options, NodeLayout layout, IReadOnlyList<string> addresses,
        TimeProvider time, ILogger log) => new()
        {
            Name = options.ServerName,
            Kind = "files",
            Incarnation = store.Incarnation,
            Addresses = [.. addresses, MoveFile.Announced],
            Starts = store.Starts,
            ManagerSocket = layout.ManagerSocket,
            LocationSocket = layout.LocationSocket,
            ManagerSeen = store.ManagerSeen(),
            OnManagerSeen = store.KeepManager,
            Locks = store.HeldLocks,
            Program = $"ccr-files {typeof(FileService).Assembly.GetName().Version?.ToString(3)}",
            Log = line => log.FilesSession(line),
            Time = time,
        };
}
