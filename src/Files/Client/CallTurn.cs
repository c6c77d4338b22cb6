using Ccr.Client;

namespace Ccr.Resources.Files.Client;

/// <summary>
/// A call's place among the calls of one transaction for one file. The Server's locks do not order those. The order
/// holds across all instances of <see cref="CcrFiles"/>.
/// </summary>
internal sealed class CallTurn : IDisposable
{
    private static readonly Dictionary<(AtomicAction Action, string Server, string Path), CallTurn> Latest = [];

    private readonly TaskCompletionSource _over = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly (AtomicAction Action, string Server, string Path)[] _files;

    /// <summary>A move takes its turn at both paths at once.</summary>
    internal CallTurn(AtomicAction action, string server, string[] paths)
    {
        // The Server may run on Windows.
        _files = Array.ConvertAll(paths, path => (action, server, path.Replace('\\', '/').ToUpperInvariant()));
        lock (Latest)
        {
            Earlier = Task.WhenAll(
                Array.ConvertAll(_files, file => Latest.GetValueOrDefault(file)?._over.Task ?? Task.CompletedTask));
            Array.ForEach(_files, file => Latest[file] = this);
        }
    }

    /// <summary>Ends with the call before this one. A call that gives up this wait dooms its transaction.</summary>
    internal Task Earlier { get; }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (Latest)
        {
            foreach ((AtomicAction, string, string) file in _files)
            {
                if (Latest.GetValueOrDefault(file) == this)
                {
                    Latest.Remove(file);
                }
            }
        }

        _over.TrySetResult();
    }
}
