using Ccr.CcrManager;
using Ccr.Client;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Ccr.Artemis;

/// <summary>
/// Hosts a group's checkpoint server. It uses the node's transaction manager if the settings name one. Otherwise it
/// runs a private manager, whose log is in the group's directory.
/// </summary>
public sealed class GroupHost : IAsyncDisposable
{
    private readonly CcrManagerService? _manager;

    private GroupHost(CcrManagerService? manager, CheckpointServer server)
    {
        _manager = manager;
        Server = server;
    }

    /// <summary>The checkpoint server.</summary>
    public CheckpointServer Server { get; }

    /// <summary>Starts the checkpoint server and its manager.</summary>
    /// <param name="folder">The group's directory.</param>
    /// <param name="settings">The group's settings.</param>
    /// <param name="logger">See <see cref="CheckpointServerOptions.Logger"/>.</param>
    /// <param name="doorCommand">See <see cref="CheckpointServerOptions.DoorCommand"/>.</param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <exception cref="IOException">The server cannot start.</exception>
    /// <exception cref="CcrManagerLostException">The node's manager is unreachable.</exception>
    public static Task<GroupHost> StartAsync(
        GroupFolder folder, GroupSettings settings, ILogger logger, IReadOnlyList<string> doorCommand,
        CancellationToken cancellation) =>
        settings is { Home: { } home }
            ? Task.FromException<GroupHost>(
                new IOException($"This node has only a part of a group whose home is {home}."))
            : StartAsync(folder, settings, logger, doorCommand, null, cancellation);

    /// <summary>The same, also for a part of a group whose home is another node.</summary>
    internal static async Task<GroupHost> StartAsync(
        GroupFolder folder, GroupSettings settings, ILogger logger, IReadOnlyList<string> doorCommand,
        ICheckpointParticipant? part, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(folder);
        ArgumentNullException.ThrowIfNull(settings);
        SupportedSystem.Require();
        if ((settings.Contradiction ?? ReservedDirectories.Objection(settings.Files, folder.GroupRoot))
            is { } contradiction)
        {
            throw new IOException(contradiction);
        }

        HostCheck.Run();
        using (folder.Claim())
        {
            if (settings.Witness is null && Pairing.Read(folder) is { Role: not PairingRole.Alone } pairing)
            {
                throw new IOException(
                    $"The group is paired with {pairing.Partner}, where its program may be running. Specify its backup "
                    + "and its witness. If you know that it runs nowhere else, restart it with --alone, or remove "
                    + "the group.");
            }

            settings.Write(folder.Root);
        }

        // The manager's log and the group's segments are read side by side.
        Task<OpenedGroup> opening = Task.Run(() => OpenedGroup.Open(folder, settings), CancellationToken.None);
        CcrManagerService? manager = null;
        try
        {
            manager = settings.Node is null ? await OwnManagerAsync(folder, logger).ConfigureAwait(false) : null;
            NodeLayout layout = new(settings.Node ?? folder.Manager);
            string node = manager is null
                ? await GroupServer.NodeOfAsync(layout, cancellation).ConfigureAwait(false)
                : folder.Name;
            CheckpointServerOptions options = new()
            {
                Folder = folder,
                Settings = settings,
                Node = node,
                ManagerSocket = layout.ManagerSocket,
                LocationSocket = manager is null ? layout.LocationSocket : null,
                Logger = logger,
                DoorCommand = doorCommand,
                Part = part,
            };
            return new GroupHost(manager, CheckpointServer.Start(options, await opening.ConfigureAwait(false)));
        }
        catch
        {
            await CloseAsync(opening).ConfigureAwait(false);
            if (manager is not null)
            {
                await manager.DisposeAsync().ConfigureAwait(false);
            }

            throw;
        }
    }

    /// <summary>Starts the backup of a group that runs on another node.</summary>
    /// <param name="folder">The group's directory on this node.</param>
    /// <param name="settings">The group's settings, which name this node's data directory.</param>
    /// <param name="listen">The "ADDRESS:PORT" that receives checkpoints. Port 0 means any free port.</param>
    /// <param name="host">The host that other nodes connect to, or null for the listening address.</param>
    /// <param name="logger">See <see cref="CheckpointServerOptions.Logger"/>.</param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <exception cref="IOException">The backup cannot start.</exception>
    /// <exception cref="CcrManagerLostException">The node's manager is unreachable.</exception>
    internal static async Task<BackupServer> KeepBackupAsync(
        GroupFolder folder, GroupSettings settings, string listen, string? host, ILogger logger,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(folder);
        ArgumentNullException.ThrowIfNull(settings);
        SupportedSystem.Require();
        NodeLayout layout = new(settings.Node
            ?? throw new ArgumentException("A backup needs a node: the settings must name its data directory."));
        string node = await GroupServer.NodeOfAsync(layout, cancellation).ConfigureAwait(false);
        CheckpointServerOptions options = new()
        {
            Folder = folder,
            Settings = settings,
            Node = node,
            ManagerSocket = layout.ManagerSocket,
            LocationSocket = layout.LocationSocket,
            Logger = logger,
        };
        await Failover.RemoveOutdatedAsync(options, cancellation).ConfigureAwait(false);
        using (folder.Claim())
        {
            // What the primary has told stays, for it may be lost before it tells it again.
            GroupSettings told = GroupSettings.Read(folder) ?? settings;
            string? partner = told.Witness is null ? null : told.Backup;
            told = told.Listen is null ? told : told with { Listen = listen, ListenHost = host };
            (told with { Keep = settings.Keep, Node = settings.Node, Backup = partner }).Write(folder.Root);
        }

        return BackupServer.Start(options, listen, host);
    }

    /// <summary>Stops the server, then the private manager.</summary>
    public async ValueTask DisposeAsync()
    {
        await Server.DisposeAsync().ConfigureAwait(false);
        if (_manager is not null)
        {
            await _manager.StopAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>Closes a group that was opened for nothing, if it could be opened.</summary>
    private static async Task CloseAsync(Task<OpenedGroup> opening)
    {
        await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (opening.IsCompletedSuccessfully)
        {
            (await opening.ConfigureAwait(false)).Dispose();
        }
    }

    private static async Task<CcrManagerService> OwnManagerAsync(GroupFolder folder, ILogger logger)
    {
        CcrManagerOptions options = new()
        {
            Node = folder.Name,
            Data = folder.Manager,
            Lanes = 1,
            AllowVolatileDirectory = true, // where the checkpoints lie, their decisions may lie too
            StopTimeoutMs = 1_000,
        };
        CcrManagerService manager = new(
            Options.Create(options), new Lifetime(logger), NullLogger<CcrManagerService>.Instance, TimeProvider.System);
        await manager.StartAsync(CancellationToken.None).ConfigureAwait(false);
        return manager;
    }

    /// <summary>The program does not end because its manager does: it runs on without new checkpoints.</summary>
    private sealed class Lifetime(ILogger logger) : IHostApplicationLifetime
    {
        public CancellationToken ApplicationStarted => CancellationToken.None;

        public CancellationToken ApplicationStopping => CancellationToken.None;

        public CancellationToken ApplicationStopped => CancellationToken.None;

        public void StopApplication() => logger.ManagerFailed();
    }
}
