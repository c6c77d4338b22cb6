using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// The parts that a backup has taken over together with their home. <see cref="GroupHome"/> serves them in its own
/// process, from the restart on. Each keeps its processes, address and checkpoints, and connects to the home like any
/// other part.
/// </summary>
internal sealed class AdoptedParts(
    CheckpointServerOptions options, Func<PartRequest, CancellationToken, Task<int>> serve) : IAsyncDisposable
{
    private readonly Dictionary<PartName, Task> _serving = [];
    private readonly CancellationTokenSource _stopping = new();
    private volatile string? _failure;

    /// <summary>Why one could not be served; null: all are.</summary>
    internal string? Failure => _failure;

    /// <summary>Completes when all adopted parts have ended.</summary>
    internal Task Ended => Task.WhenAll(_serving.Values);

    /// <summary>From now on these wait for the home's restart.</summary>
    internal void Serve(IEnumerable<PartName> parts)
    {
        _failure = null;
        foreach (PartName part in parts.Where(part => _serving.GetValueOrDefault(part) is not { IsCompleted: false }))
        {
            _serving[part] = Task.Run(() => ServeAsync(part), CancellationToken.None);
        }
    }

    /// <summary>
    /// Removes the part directories of all others: their parts have left, and no checkpoint has them.
    /// </summary>
    internal void KeepOnly(IEnumerable<PartName> parts)
    {
        HashSet<PartName> kept = [.. parts, .. _serving.Keys];
        foreach (GroupFolder partFolder in options.Folder.PartFolders.Where(one => !kept.Contains(one.Part!)))
        {
            if (partFolder.Member is null && !partFolder.ReadState().Unresolved.Any())
            {
                partFolder.Remove();
            }
        }
    }

    /// <summary>Kills what still runs.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Ended.ConfigureAwait(false);
        _stopping.Dispose();
    }

    private async Task ServeAsync(PartName part)
    {
        void Log(string line) => options.Events.AdoptedPartMessage(PartsNetwork.AddressOf(part.Host), line);
        try
        {
            GroupFolder folder = options.Folder.PartFolderOf(part);
            GroupSettings settings = GroupSettings.Read(folder)
                ?? throw new IOException($"'{folder.Root}' no longer exists.");
            PartRequest request = new()
            {
                Folder = folder,
                Settings = settings with { Node = options.Settings.Node, Home = options.Node, Backup = null },
                Logger = new DelegateLogger(Log),
                Notices = new DelegateLogger(Log),
            };
            await serve(request, _stopping.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The home ends.
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException
            or CcrManagerLostException or CcrRefusedException)
        {
            _failure = $"The part at {PartsNetwork.AddressOf(part.Host)} cannot be resumed here: {e.Message}";
            options.Events.AdoptedPartFailed(_failure);
        }
    }
}
