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
    private readonly (AtomicAction Action, string Server, string Path) _file;

    internal CallTurn(AtomicAction action, string server, string path)
    {
        _file = (action, server, path.Replace('\\', '/').ToUpperInvariant()); // the Server may run on Windows
        lock (Latest)
        {
            Earlier = Latest.GetValueOrDefault(_file)?._over.Task ?? Task.CompletedTask;
            Latest[_file] = this;
        }
    }

    /// <summary>Ends with the call before this one. A call that gives up this wait dooms its transaction.</summary>
    internal Task Earlier { get; }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (Latest)
        {
            if (Latest.GetValueOrDefault(_file) == this)
            {
                Latest.Remove(_file);
            }
        }

        _over.TrySetResult();
    }
}
