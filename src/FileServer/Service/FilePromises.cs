using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Service;
using Ccr.Resources.Files.Store;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Files;

/// <summary>
/// What the file Server of a stopped node has promised. Where the log that it was promised to is lost, nobody else can
/// end it: an operator does, once he knows how the atomic action has ended elsewhere.
/// </summary>
internal sealed class FilePromises : IDisposable
{
    private readonly FileStore _store;
    private readonly IDisposable _claim;
    private readonly string _state;
    private readonly List<string> _failures;

    private FilePromises(FileStore store, IDisposable claim, string state, List<string> failures)
    {
        (_state, _failures) = (state, failures);
        _store = store;
        _claim = claim;
    }

    /// <summary>All that is promised, and not ended yet.</summary>
    public IReadOnlyList<FoundBranch> All => [.. _store.Found().Where(one => one.State == FoundState.Ready)];

    /// <summary>Opens what the file Server of a node keeps; it must not run.</summary>
    /// <exception cref="IOException">It runs, or its folders cannot be used; the message is a sentence.</exception>
    public static async Task<FilePromises> OpenAsync(
        NodeLayout layout, ILogger logger, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(layout);
        IDisposable claim = layout.Claim("files");
        try
        {
            List<string> failures = [];
            FileStoreOptions options = new()
            {
                Root = layout.FilesDirectory,
                StateFolder = layout.FilesStateDirectory,
                Logger = logger,
                Failed = failures.Add,
            };
            FileStore store = await FileStore.OpenAsync(options, cancellationToken).ConfigureAwait(false);
            return new FilePromises(store, claim, options.StateFolder, failures);
        }
        catch
        {
            GiveToOwner(layout.FilesStateDirectory);
            claim.Dispose();
            throw;
        }
    }

    /// <summary>Commits or rolls back what was promised for an action; false when nothing was.</summary>
    /// <exception cref="IOException">It could not be done, or only in part; the message says why.</exception>
    public async Task<bool> EndAsync(AtomicActionId action, bool commits)
    {
        FoundBranch[] promised = [.. All.Where(one => one.Action.Equals(action))];
        foreach (FoundBranch branch in promised)
        {
            BranchAnswer answer = await (commits
                ? _store.CommitAsync(branch.Action, branch.Branch, branch.Promised)
                : _store.RollbackAsync(branch.Action, branch.Branch, branch.Promised)).ConfigureAwait(false);
            if (answer.Kind != AnswerKind.Done || answer.Outcome is DoneOutcome.Mix or DoneOutcome.Hazard)
            {
                throw new IOException(answer.Refusal?.Text ?? _failures.FirstOrDefault() ?? answer.Text);
            }
        }

        return promised.Length > 0;
    }

    /// <summary>Lets the file Server start again.</summary>
    public void Dispose()
    {
        _store.Dispose();
        GiveToOwner(_state);
        _claim.Dispose();
    }

    /// <summary>The Server could not open what root has created.</summary>
    private static void GiveToOwner(string state)
    {
        EnumerationOptions below = new()
        {
            RecurseSubdirectories = true,
            AttributesToSkip = FileAttributes.ReparsePoint,
        };
        foreach (string path in Directory.Exists(state) ? Directory.GetFileSystemEntries(state, "*", below) : [])
        {
            FileOwner.TakeFromFolder(path);
        }
    }
}
