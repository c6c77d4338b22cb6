using System.Text;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// Decides who goes on with a program when its primary and its backup have lost each other: the one who asks first. It
/// keeps a small file for each such decision, for any number of groups, and is asked at no other time.
/// </summary>
public sealed class WitnessServer : IAsyncDisposable
{
    private readonly FileStream _claim;
    private readonly FrameListener _listener;
    private readonly CcrServer _server;

    private WitnessServer(FileStream claim, FrameListener listener, CcrServerOptions options)
    {
        (_claim, _listener, Name) = (claim, listener, options.Name);
        _server = CcrServer.Start(options, new NoResource());
    }

    /// <summary>The Server's name.</summary>
    public string Name { get; }

    /// <summary>Where it is asked, "tcp:HOST:PORT".</summary>
    public string Address => _listener.Address;

    /// <summary>Ends when the manager knows the Server.</summary>
    public Task Registered => _server.Registered;

    /// <summary>Starts the witness of a node. Its decisions are kept in that node's data folder.</summary>
    /// <param name="data">That folder.</param>
    /// <param name="listen">Where it is asked, "ADDRESS:PORT"; port 0: any free one.</param>
    /// <param name="host">What other nodes connect to; null: the address that is listened on.</param>
    /// <param name="log">Takes lines for people.</param>
    /// <param name="cancellation">Ends the start.</param>
    /// <exception cref="IOException">It cannot start; the message is a sentence.</exception>
    /// <exception cref="CcrManagerLostException">The node's manager is out of reach.</exception>
    public static async Task<WitnessServer> StartAsync(
        string data, string listen, string? host, Action<string> log, CancellationToken cancellation = default)
    {
        NodeLayout layout = new(data);
        string node = await GroupHost.NodeOfAsync(layout, cancellation).ConfigureAwait(false);
        string folder = Directory.CreateDirectory(Path.Combine(layout.Root, "artemis-witness")).FullName;
        Folder.Force(layout.Root);
        FileStream claim = new(Path.Combine(folder, "lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        try
        {
            FrameListener listener = FrameListener.Start("tcp:" + listen, new Verdicts(folder, log), new()
            {
                Credentials = NodeCredentials.OfNode(layout.Tls),
                ApplicationsToo = true,
                Host = host,
                Log = log,
            });
            return new WitnessServer(claim, listener, new CcrServerOptions
            {
                Name = NameOn(node),
                Kind = "artemis-witness",
                Incarnation = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
                Addresses = [listener.Address],
                ManagerSocket = layout.ManagerSocket,
                LocationSocket = layout.LocationSocket,
                Program = "ccr-artemis",
                Log = log,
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
        await _claim.DisposeAsync().ConfigureAwait(false);
    }

    internal static string NameOn(string node) => $"{node}.witness";

    /// <summary>A file for each pairing that was claimed, which holds the winner.</summary>
    private sealed class Verdicts(string folder, Action<string> log) : IFrameSink
    {
        private readonly Lock _lock = new();

        public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
        {
            if (BackupMessage.Decode(frame, out _) is not BackupClaim claim
                || (claim.Node is { } node && connection.Peer is { } peer && peer.Node != node))
            {
                connection.Close("A witness takes claims, each in the name of the node that sends it.");
                return;
            }

            try
            {
                connection.Send<BackupMessage>(new BackupVerdict(claim.Pairing, WinnerOf(claim)));
                connection.Flush();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
            {
                log($"A claim cannot be decided: {e.Message}");
                connection.Close(e.Message);
            }
        }

        public void OnClosed(FramedConnection connection, string reason)
        {
            // Nothing was kept for it.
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
                    DurableFile.Replace(path, Encoding.UTF8.GetBytes(first.Value + "\n"));
                    log($"{first} has won the pairing {claim.Pairing:x32}.");
                    return first;
                }
                catch (FileNotFoundException)
                {
                    return null;
                }
            }
        }
    }

    /// <summary>It is a Server so that others find it.</summary>
    private sealed class NoResource : IBranchResource
    {
        private const string Why = "A witness takes part in no action.";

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
