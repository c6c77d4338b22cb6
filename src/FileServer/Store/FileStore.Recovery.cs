using System.Globalization;
using System.Text;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Records;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Service;

namespace Ccr.Resources.Files.Store;

/// <summary>The start: what earlier incarnations left, before any new work.</summary>
internal sealed partial class FileStore
{
    private const string ManagerFile = "manager";
    private static readonly TimeSpan WarnEvery = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Opens the store: claims the state folder, raises and forces the incarnation (SEM-7), locks again what prepared
    /// branches had locked, and completes one-phase decisions. A file that another process holds is waited for.
    /// </summary>
    /// <exception cref="IOException">It cannot be opened; the message is a sentence.</exception>
    internal static async Task<FileStore> OpenAsync(FileStoreOptions options, CancellationToken stop = default)
    {
        Platform.RequireLinuxOrWindows("The file Server", "run it in a Linux container");
        if (Platform.IsLinux)
        {
            Libc.Bind();
        }

        if (WhyUnfit(options.Root, options.StateFolder) is { } why)
        {
            throw new IOException(why);
        }

        RootFolder root = new(options.Root);
        StateFolder? state = null;
        FileStore? store = null;
        try
        {
            state = new StateFolder(options.StateFolder, options.Fault);
            RefuseVolatile(options.Root);
            RefuseVolatile(options.StateFolder);
            store = new FileStore(options, root, state);
            return await store._disk.RunAsync(() => store.RecoverAsync(stop)).ConfigureAwait(false);
        }
        catch (Exception)
        {
            ((IDisposable?)store ?? state)?.Dispose();
            root.Dispose();
            throw;
        }
    }

    /// <summary>The highest identity of the node's manager that was kept, or null (SEM-6).</summary>
    internal ManagerIdentity? ManagerSeen()
    {
        string[] lines = Encoding.UTF8.GetString(_state.ReadSmall(ManagerFile) ?? []).Split('\n');
        if (lines.Length < 3 || !NodeName.TryParse(lines[0], out NodeName node)
            || !UInt128.TryParse(lines[1], NumberStyles.HexNumber, null, out UInt128 log)
            || !uint.TryParse(lines[2], out uint epoch))
        {
            return null;
        }

        // Earlier versions kept no more than that.
        LogStart? start = lines.Length >= 5 && ulong.TryParse(lines[3], NumberStyles.HexNumber, null, out ulong mark)
            && long.TryParse(lines[4], out long position)
            ? new LogStart(mark, position)
            : null;
        return new ManagerIdentity(node, new LogIdentity(log), epoch) { Start = start };
    }

    /// <summary>Keeps the manager's identity durably (SEM-6).</summary>
    internal void KeepManager(ManagerIdentity manager) => _state.WriteSmall(
        ManagerFile, Encoding.UTF8.GetBytes(
            $"{manager.Node}\n{manager.Log}\n{manager.Epoch}\n"
            + (manager.Start is { } start ? $"{start.Mark:x16}\n{start.Position}\n" : "")));

    /// <summary>Why a store cannot have these two directories, or null. It changes nothing.</summary>
    internal static string? WhyUnfit(string rootPath, string statePath)
    {
        string root = WholePath(rootPath).TrimEnd(Path.DirectorySeparatorChar) + Path.DirectorySeparatorChar;
        string state = WholePath(statePath) + Path.DirectorySeparatorChar;
        return state.Length >= root.Length && FileName.Comparer.Equals(state[..root.Length], root)
            ? $"The state directory '{statePath}' is inside the root '{rootPath}', where Clients could reach it: name "
                + "one outside."
            : File.Exists(statePath) ? $"The state directory '{statePath}' is a file: name a directory." : null;
    }

    /// <summary>Other file systems of Windows say that they have forced a folder, and have not.</summary>
    private static void RefuseVolatile(string folder)
    {
        if (Platform.IsWindows && Disk.WhyVolatile(folder) is { } why)
        {
            throw new IOException($"The directory '{folder}' {why}. Name one on a local disk with NTFS or ReFS.");
        }
    }

    private static string WholePath(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private async Task<FileStore> RecoverAsync(CancellationToken stop)
    {
        (List<RedoImage> images, List<KeptOutcome> outcomes) = await _records.StartAsync().ConfigureAwait(true);
        outcomes.ForEach(outcome => _outcomes[outcome.Key] = outcome);
        RaiseIncarnation(images);
        foreach (RedoImage image in images)
        {
            StoreAction action = Adopt(image);
            _newFolders.Rejoin(image);
            foreach (RedoEntry entry in image.Entries)
            {
                await LockAgainAsync(action, entry, stop).ConfigureAwait(true);
            }

            _locks.ClaimNamesAgain(
                action.Owner, image.Entries.Where(entry => entry.Kind == RedoKind.Create).Select(entry => entry.Path));
            if (image.Decided)
            {
                await CompleteDecidedAsync(action, image).ConfigureAwait(true);
            }
        }

        return this;
    }

    private StoreAction Adopt(RedoImage image)
    {
        if (!_actions.TryGetValue(image.Key.Action, out StoreAction? action))
        {
            action = new StoreAction(image.Key.Action) { Closed = true };
            action.Owner.InDoubt = true;
            _actions.Add(image.Key.Action, action);
        }

        action.Branches.Add(image.Key.Branch, new StoreBranch(image.Key.Branch) { Image = image, Recovered = true });
        return action;
    }

    private async Task LockAgainAsync(StoreAction action, RedoEntry entry, CancellationToken stop)
    {
        Task locked = _locks.AcquireAsync(action.Owner, entry.Path, LockMode.Exclusive, bounded: false).AsTask();
        while (!locked.IsCompleted)
        {
            await locked.WaitAsync(WarnEvery, _options.Time, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!locked.IsCompleted)
            {
                stop.ThrowIfCancellationRequested();
                _options.Logger.FilesWarning(
                    $"Another process has locked '{entry.Path}', which prepared transaction {action.Id} needs: the "
                    + "file Server starts when that process releases it.");
            }
        }

        try
        {
            await locked.ConfigureAwait(false);
        }
        catch (StoreRefusedException refused)
        {
            throw new IOException($"Prepared transaction {action.Id} cannot lock its file: {refused.Message}", refused);
        }
    }

    /// <summary>An image that cannot be read may have been applied in part, so it is a hazard.</summary>
    private Task<BranchAnswer> CompleteDecidedAsync(StoreAction action, RedoImage head) =>
        _records.LoadImage(head.Key) is { } whole
            ? ApplyDecidedAsync(action, whole, recovered: true)
            : EndUnreadableAsync(action, head);

    private void RaiseIncarnation(List<RedoImage> images)
    {
        string root = WholePath(_options.Root), state = WholePath(_options.StateFolder);
        if (_last is not null
            && new PromisedRoot(_root, _records, root, state).Objection(_last.Root, _last.State, images) is { } why)
        {
            throw new IOException(why);
        }

        IncarnationFile next = new(Incarnation, root, state, NeedsJournal: true);
        next.Write(_state);
        _current = next;
    }

    private void NoteCleanStop()
    {
        if (_current is not null && _failed == 0 && _records.IsEmpty)
        {
            (_current with { NeedsJournal = false }).Write(_state);
        }
    }
}
