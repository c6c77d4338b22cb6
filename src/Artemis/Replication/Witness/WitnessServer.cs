using System.Globalization;
using System.Text;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// Decides whether the primary or the backup continues when they lose contact: the first claim wins. It stores a small
/// file for each decision, and serves any number of groups.
/// </summary>
internal sealed class WitnessServer : IAsyncDisposable
{
    private readonly FileStream _claim;
    private readonly FrameListener _listener;
    private readonly WriteProbe _probe;
    private readonly CcrServer _server;

    private WitnessServer(FileStream claim, FrameListener listener, WriteProbe probe, CcrServerOptions options)
    {
        (_claim, _listener, _probe, Name) = (claim, listener, probe, options.Name);
        _server = CcrServer.Start(options, new NoResource());
    }

    /// <summary>The Server's name, with which a transaction enlists it.</summary>
    public string Name { get; }

    /// <summary>The address that receives claims, "tcp:HOST:PORT".</summary>
    public string Address => _listener.Address;

    /// <summary>Completes when the Server has registered with the manager.</summary>
    public Task Registered => _server.Registered;

    /// <summary>Starts the witness of a node.</summary>
    /// <param name="data">The node's data directory, where the decisions are stored.</param>
    /// <param name="listen">The "ADDRESS:PORT" to listen on. Port 0 means any free port.</param>
    /// <param name="host">The host that other nodes connect to, or null for the listening address.</param>
    /// <param name="logger">Receives log messages.</param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <exception cref="IOException">The witness cannot start.</exception>
    /// <exception cref="CcrManagerLostException">The node's manager is unreachable.</exception>
    public static async Task<WitnessServer> StartAsync(
        string data, string listen, string? host, ILogger logger, CancellationToken cancellation = default)
    {
        NodeLayout layout = new(data);
        string node = await GroupServer.NodeOfAsync(layout, cancellation).ConfigureAwait(false);
        string folder = Directory.CreateDirectory(Path.Combine(layout.Root, "artemis-witness")).FullName;
        Folder.Force(layout.Root);
        FileStream claim = new(Path.Combine(folder, "lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        try
        {
            WriteProbe probe = new(folder, TimeProvider.System);
            ClaimHandler handler = new(folder, probe, logger);
            FrameListener listener = FrameListener.Start("tcp:" + listen, handler, new()
            {
                Credentials = NodeCredentials.OfNode(layout.Tls),
                ApplicationsToo = true,
                Host = host,
                Log = logger.ListenerMessage,
            });
            return new WitnessServer(claim, listener, probe, new CcrServerOptions
            {
                Name = NameOn(node),
                Kind = "artemis-witness",
                Incarnation = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
                Addresses = [listener.Address],
                ManagerSocket = layout.ManagerSocket,
                LocationSocket = layout.LocationSocket,
                Program = "ccr-artemis",
                Log = logger.SessionMessage,
            });
        }
        catch
        {
            await claim.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync().ConfigureAwait(false);
        await _listener.DisposeAsync().ConfigureAwait(false);
        await _probe.Writing.ConfigureAwait(false);
        await _claim.DisposeAsync().ConfigureAwait(false);
    }

    internal static string NameOn(string node) => $"{node}.witness";

    /// <summary>Answers each query or claim. A claimed pairing has a file that names the winner.</summary>
    private sealed class ClaimHandler(string folder, WriteProbe probe, ILogger logger) : IFrameSink
    {
        private readonly Lock _lock = new();

        public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
        {
            if (BackupMessage.Decode(frame, out _) is not BackupClaim claim
                || (claim.Node is { } node && connection.Peer is { } peer && peer.Node != node))
            {
                connection.Close("A witness accepts only claims that a node makes in its own name.");
                return;
            }

            try
            {
                connection.Send<BackupMessage>(Decide(claim) with { Register = ReadIdentity() });
                connection.Flush();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
            {
                logger.ClaimFailed(e.Message);
                connection.Close(e.Message);
            }
        }

        public void OnClosed(FramedConnection connection, string reason)
        {
            // Nothing was kept for it.
        }

        /// <summary>A claim without a winner tells the claimant to repeat it.</summary>
        private BackupVerdict Decide(BackupClaim claim)
        {
            try
            {
                return new BackupVerdict(claim.Pairing, WinnerOf(claim)) { Failure = probe.Check() };
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException && claim.Node is not null)
            {
                logger.ClaimFailed(e.Message);
                return new BackupVerdict(claim.Pairing, null) { Failure = WriteProbe.Describe(e) };
            }
        }

        /// <summary>Read for each answer, so that it changes if the directory is emptied at any time.</summary>
        private UInt128 ReadIdentity()
        {
            string path = Path.Combine(folder, "identity");
            lock (_lock)
            {
                if (ValueFile.Read(path) is not { } identity)
                {
                    ValueFile.Write(path, identity = $"{Pairing.NewId():x32}");
                }

                return UInt128.Parse(identity, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            }
        }

        private NodeName? WinnerOf(BackupClaim claim)
        {
            string path = Path.Combine(folder, $"{claim.Pairing:x32}");
            lock (_lock)
            {
                try
                {
                    NodeName winner = NodeName.Parse(File.ReadAllText(path).Trim());
                    Folder.Force(folder); // it may have been written by one that was killed before it forced this
                    return winner;
                }
                catch (FileNotFoundException) when (claim.Node is { } first)
                {
                    probe.Store(path, Encoding.UTF8.GetBytes(first.Value + "\n"));
                    logger.PairingWon(first.Value, claim.Pairing);
                    return first;
                }
                catch (FileNotFoundException)
                {
                    return null;
                }
            }
        }
    }

    /// <summary>Rejects every transaction. The witness is a Server only so that other nodes can locate it.</summary>
    private sealed class NoResource : IBranchResource
    {
        private const string Why = "A witness does not take part in transactions.";

        public ValueTask<Refusal?> BeginAsync(BranchContext branch, CancellationToken cancellation) =>
            new(new Refusal(RefusalCode.NotPermitted, Why));

        public ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchVote.Refuse(Why));

        public ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.RolledBack);

        public ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.RolledBack);

        public ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.RolledBack);

        public IReadOnlyList<FoundBranch> Found() => [];
    }
}
