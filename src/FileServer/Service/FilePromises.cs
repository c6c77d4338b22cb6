using Ccr.Client;
using Ccr.FileServer.Service;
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
    private readonly FileServerOptions _node;
    private readonly List<string> _failures;

    private FilePromises(FileStore store, IDisposable claim, FileServerOptions node, List<string> failures)
    {
        (_node, _failures) = (node, failures);
        _store = store;
        _claim = claim;
    }

    /// <summary>All that is promised, and not ended yet.</summary>
    public IReadOnlyList<FoundBranch> All => [.. _store.Found().Where(one => one.State == FoundState.Ready)];

    /// <summary>Opens what the file Server of a node keeps; it must not run.</summary>
    /// <exception cref="IOException">It runs, or its folders cannot be used; the message is a sentence.</exception>
    public static Task<FilePromises> OpenAsync(NodeLayout layout, ILogger logger, CancellationToken cancellation) =>
        OpenAsync(new FileServerOptions { Data = layout.Root }, logger, cancellation);

    /// <summary>The same with the directories of the Server's settings.</summary>
    public static async Task<FilePromises> OpenAsync(
        FileServerOptions node, ILogger logger, CancellationToken cancellationToken)
    {
        NodeLayout layout = new(node.Data);
        IDisposable claim = layout.Claim("files");
        try
        {
            List<string> failures = [];
            FileStoreOptions options = new()
            {
                Root = node.RootFolder,
                StateFolder = node.StateFolder,
                NotesFile = node.NotesFile,
                Logger = logger,
                Failed = failures.Add,
            };
            FileStore store = await FileStore.OpenAsync(options, cancellationToken).ConfigureAwait(false);
            return new FilePromises(store, claim, node, failures);
        }
        catch
        {
            GiveToOwner(node);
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

    /// <inheritdoc cref="KeptRepair.ApplyAsync"/>
    public Task ApplyAsync(string file, bool overwrites) =>
        new KeptRepair(_store, _node.RootFolder, _node.StateFolder).ApplyAsync(file, overwrites);

    /// <summary>Lets the file Server start again.</summary>
    public void Dispose()
    {
        _store.Dispose();
        GiveToOwner(_node);
        _claim.Dispose();
    }

    /// <summary>The Server could not open what root has created.</summary>
    private static void GiveToOwner(FileServerOptions node)
    {
        string state = node.StateFolder;
        if (File.Exists(node.NotesFile))
        {
            FileOwner.TakeFromFolder(node.NotesFile);
        }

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
