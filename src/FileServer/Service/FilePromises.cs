using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files;

/// <summary>
/// What the file Server of a stopped node has promised. Where the log that it was promised to is lost, nobody else can
/// end it: an operator does, once he knows how the atomic action has ended elsewhere.
/// </summary>
internal sealed class FilePromises : IDisposable
{
    private readonly FileStore _store;
    private readonly IDisposable _claim;

    private FilePromises(FileStore store, IDisposable claim)
    {
        _store = store;
        _claim = claim;
    }

    /// <summary>All that is promised, and not ended yet.</summary>
    public IReadOnlyList<FoundBranch> All => [.. _store.Found().Where(one => one.State == FoundState.Ready)];

    /// <summary>Opens what the file Server of a node keeps; it must not run.</summary>
    /// <exception cref="IOException">It runs, or its folders cannot be used; the message is a sentence.</exception>
    public static async Task<FilePromises> OpenAsync(NodeLayout layout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(layout);
        IDisposable claim = layout.Claim("files");
        try
        {
            FileStoreOptions options = new()
            {
                Root = layout.FilesDirectory,
                StateFolder = layout.FilesStateDirectory,
            };
            return new FilePromises(await FileStore.OpenAsync(options, cancellationToken).ConfigureAwait(false), claim);
        }
        catch
        {
            claim.Dispose();
            throw;
        }
    }

    /// <summary>Commits or rolls back what was promised for an action; false when nothing was.</summary>
    /// <exception cref="IOException">It could not be done; the message says why, and the promise stands.</exception>
    public bool End(AtomicActionId action, bool commits)
    {
        FoundBranch[] promised = [.. All.Where(one => one.Action.Equals(action))];
        foreach (FoundBranch branch in promised)
        {
            BranchAnswer answer = commits
                ? _store.Commit(branch.Action, branch.Branch, branch.Promised)
                : _store.Rollback(branch.Action, branch.Branch, branch.Promised);
            if (answer.Refusal is { } refusal)
            {
                throw new IOException(refusal.Text);
            }
        }

        return promised.Length > 0;
    }

    /// <summary>Lets the file Server start again.</summary>
    public void Dispose()
    {
        _store.Dispose();
        _claim.Dispose();
    }
}
