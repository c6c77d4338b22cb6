using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// The parts that a node has taken over with their home. Each stays a part, with its own processes, address and
/// checkpoints, and calls the home as any other does; but the home's process serves it.
/// </summary>
internal sealed class Lodgers(CheckpointServerOptions options) : IAsyncDisposable
{
    private readonly Dictionary<PartName, Task> _serving = [];
    private readonly CancellationTokenSource _stopping = new();
    private volatile string? _failure;

    /// <summary>Why one could not be served, in a sentence; null: all are.</summary>
    internal string? Failure => _failure;

    /// <summary>Ends when all have.</summary>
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

    /// <summary>Removes the lodgings of all others: their parts have left, and no checkpoint has them.</summary>
    internal void KeepOnly(IEnumerable<PartName> parts)
    {
        HashSet<PartName> kept = [.. parts, .. _serving.Keys];
        foreach (GroupFolder lodging in options.Folder.Lodgings.Where(one => !kept.Contains(one.Part!)))
        {
            if (lodging.Member is null && !GroupReport.StateOf(lodging).Owed.Any())
            {
                lodging.Remove();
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
        void Log(string line) => options.Log($"The part at {PartsNetwork.AddressOf(part.Host)}: {line}");
        try
        {
            GroupFolder folder = options.Folder.LodgingOf(part);
            GroupSettings settings = GroupSettings.Read(folder) ?? throw new IOException($"'{folder.Root}' is gone.");
            PartRequest request = new()
            {
                Folder = folder,
                Settings = settings with { Node = options.Settings.Node, Home = options.Node, Backup = null },
                Log = Log,
                Tell = Log,
            };
            await GroupPart.ServeAsync(request, _stopping.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The home ends.
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException
            or CcrManagerLostException or CcrRefusedException)
        {
            options.Log(_failure = $"The part at {PartsNetwork.AddressOf(part.Host)} cannot go on here: {e.Message}");
        }
    }
}
