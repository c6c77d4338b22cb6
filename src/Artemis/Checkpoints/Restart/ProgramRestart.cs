using System.Runtime.Intrinsics.X86;
using Ccr.Artemis.Storage.Files;
using Ccr.Common.Time;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Artemis;

/// <summary>The parameters of <see cref="CheckpointServer.RestartAsync"/>.</summary>
internal sealed record RestartRequest
{
    /// <summary>The number of the checkpoint to restore, or null for the latest committed one.</summary>
    public long? At { get; init; }

    /// <summary>Starts the program. The task completes with the exit code of the program or its launcher.</summary>
    public required Func<RestartLaunch, Task<int>> Launch { get; init; }

    /// <summary>
    /// Rolls a transaction back manually at this node's manager. It is called if the deciding node is lost and no other
    /// resource takes part, and is retried while the checkpoint is in doubt. Null leaves that to the operator.
    /// </summary>
    public Func<AtomicActionId, CancellationToken, Task>? RollBack { get; init; }

    /// <summary>
    /// True in a failover: the other node is fenced or has lost at the witness, so nothing waits for it.
    /// </summary>
    public bool IsTakeOver { get; init; }

    /// <summary>Whether the restart goes on despite <see cref="RestartLosses"/>, as a failover always does.</summary>
    public bool AcceptsLoss { get; init; }

    public bool RefusesLoss => !AcceptsLoss && !IsTakeOver;

    /// <summary>The copies of files that this node has made as the backup, or null.</summary>
    internal StandbyFiles? Standby { get; init; }

    /// <summary>Whether the program has not run since its last checkpoint.</summary>
    internal bool WasStopped { get; init; }

    /// <summary>Receives messages about what the restart waits for and what it does.</summary>
    public ILogger Notices { get; init; } = NullLogger.Instance;

    /// <summary>Receives the number of bytes verified so far, and the total.</summary>
    public Action<long, long>? Progress { get; init; }

    /// <summary>
    /// Whether an error lists the other checkpoints. False for a part, whose numbers no user can choose.
    /// </summary>
    internal bool ListsOthers { get; init; } = true;

    /// <summary>False only for tests that show what happens without.</summary>
    internal bool RestoresFiles { get; init; } = true;

    /// <summary>Its registers; tests pretend to have another one.</summary>
    internal uint Processor { get; init; } = ProcessorCheck.Here;
}

/// <summary>The result of a restart.</summary>
/// <param name="Number">The checkpoint's number.</param>
/// <param name="Pages">The number of pages in the checkpoint.</param>
/// <param name="Files">The number of files that were restored.</param>
/// <param name="Ended">Completes with the program's exit code.</param>
internal sealed record RestartReport(long Number, long Pages, int Files, Task<int> Ended);

/// <summary>
/// One restart, run by <c>CheckpointServer.RestartAsync</c>. It resolves in-doubt checkpoints, chooses one, restores
/// files, writes the plans, and launches the program. Every page is verified before the program runs.
/// </summary>
internal sealed class ProgramRestart(
    CheckpointServerOptions options, GroupStore store, JacketListener jackets, RestartRequest request)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan EndTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LastFrameTimeout = TimeSpan.FromSeconds(1);

    internal async Task<RestartReport> RunAsync(CancellationToken cancellation)
    {
        await AwaitEndAsync(cancellation).ConfigureAwait(false);
        await new InDoubtResolver(options, store, request).RunAsync(cancellation).ConfigureAwait(false);
        using IDisposable still = store.SuspendCompaction(); // the plan names segments by their paths
        long number = Choose();
        CcrGuard.Check(options, store, number);
        try
        {
            options.Folder.NoteRestarting(true);
            store.Segments.MoveToFiles();
            CheckpointImage image = store.Segments.ImageOf(number);
            ReadOnlyMemory<PageEntry> pages = image.Pages.InOrder();
            byte[] head = store.Segments.Of(number)!.ReadMetadata().Head;
            bool verifiesLater = MayVerifyWhileLoading(image, head);
            if (!verifiesLater)
            {
                Check(number, image, pages, cancellation);
            }

            ProcessorCheck.Run(head, image, store.Segments, request.Processor);
            RestartLosses losses = new(options, request);
            losses.Check(image, store.Segments, head);
            PinnedJacket? library = LibraryRestore.PutBack(options.Folder, number, image, store.Segments, head);
            HeadEditor editor = new(isTrial: false) { Waits = options.HasOutboundDoor, Verifies = verifiesLater };
            FileManifest? manifest = FileManifest.Of(image, store.Segments);
            RestartFiles restartFiles = new(options, store, losses, request.Notices, request.Standby);
            Dictionary<int, string> files = request.RestoresFiles ? restartFiles.Run(image, head, manifest) : [];
            if (manifest is not null)
            {
                ManifestRestore.ProvideFiles(manifest, new(options.Folder, store.Segments), editor, request.Notices);
            }

            options.Folder.UndoLog.Create();
            new IdentityRestore(options.Folder, image, store.Segments).Run(head, manifest, editor);
            CpuMigration migration = new(image, store.Segments, request.Processor);
            GroupPlans plans = new(options.Folder, store.Segments, editor, library, migration);
            List<MemberHead> members = plans.Write(head, pages.Span, files);
            PendingRestore restore = new(options.Folder, image, members) { IsEdited = migration.HasEdited };
            RestartLaunch launch = new(number, new SlabView(head).Head.MonotonicNs)
            {
                Library = library,
                IsGroup = restore.IsGroup,
                HostName = ProcessResources.AllOf(head).Select(one => one.HostName).FirstOrDefault(one => one != ""),
                UsesRestorer = manifest is not null,
            };
            int fileCount = image.Files.Values.Count(file => file.IsOrdinary);
            RestoredFiles.NoteIn(image, restartFiles.Restored);
            Task<int> ended = await StartAsync(restore, launch, cancellation).ConfigureAwait(false);
            return new RestartReport(number, pages.Length, fileCount, ended);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            throw new CheckpointFailedException(e.Message + Others(number), e);
        }
        finally
        {
            options.Folder.NoteRestarting(false);
        }
    }

    /// <summary>What was killed a moment ago writes its files until the last thread is gone.</summary>
    private async Task AwaitEndAsync(CancellationToken cancellation)
    {
        int? pid = null;
        await Poll.UntilAsync(
            () => (pid = options.Folder.Member) is null, EndTimeout, PollInterval, options.Time, cancellation)
            .ConfigureAwait(false);
        if (pid is not null)
        {
            throw new CheckpointFailedException(
                $"The program of the group '{options.Folder.Name}' is still running as process {pid}. Stop it "
                + $"first (kill {pid}).");
        }
    }

    private long Choose()
    {
        if (request.At is { } at)
        {
            CheckpointRecord one = store.Read(state => state[at]) ?? throw new CheckpointFailedException(
                $"There is no checkpoint {at}.{Others(at)}");
            return one.Status == CheckpointStatus.Committed ? at : throw new CheckpointFailedException(
                $"Checkpoint {at} was never committed, and cannot be restored.{Others(at)}");
        }

        long last = store.Read(state => state.Candidates.LastOrDefault()?.Number)
            ?? throw new CheckpointFailedException($"The group '{options.Folder.Name}' has no committed checkpoint.");
        return !options.Folder.HasEnded ? last : throw new CheckpointFailedException(
            $"The program of '{options.Folder.Name}' exited by itself, and its last responses were released. A restart "
            + $"would undo them. Repeat its 'artemis run' with --anew, or restart anyway with --at {last}.");
    }

    private string Others(long number)
    {
        long[] others = store.Read(state => state.Checkpoints
            .Where(c => c.Status == CheckpointStatus.Committed && c.Number != number).Select(c => c.Number).ToArray());
        return others.Length == 0 || !request.ListsOthers
            ? ""
            : $" Other checkpoints can be chosen with --at: {string.Join(", ", others)}.";
    }

    /// <summary>
    /// A damaged checkpoint must not cost the files that the program has left here. So they are touched only after a
    /// pass over all pages. A backup has no such files, and has verified each page on its arrival.
    /// </summary>
    private bool MayVerifyWhileLoading(CheckpointImage image, byte[] head) => Aes.IsSupported
        && ProcessResources.AllOf(head) is [{ VerifiesPages: true }, ..]
        && (request.IsTakeOver
            || (options.Settings.Files.Count == 0 && !image.Files.Values.Any(file => file.IsOrdinary)
                && options.Folder.UndoLog.Since(0).Count == 0));

    private void Check(
        long number, CheckpointImage image, ReadOnlyMemory<PageEntry> pages, CancellationToken cancellation)
    {
        long all = 0;
        foreach (ref readonly PageEntry entry in pages.Span)
        {
            all += entry.Place.IsZero ? 0 : JacketProtocol.PageBytes;
        }

        long done = 0;
        IReadOnlyList<DamagedPage> damaged = PageCheck.Run(
            [pages, .. image.Files.Values.Select(f => f.Blocks.InOrder())], store.Segments,
            part => request.Progress?.Invoke(Interlocked.Add(ref done, part), all),
            cancellation);
        if (damaged.Count > 0)
        {
            throw new InvalidDataException(
                $"Checkpoint {number} cannot be restored: page {damaged[0].Address:x} (segment {damaged[0].Segment}, "
                + $"byte {damaged[0].Offset}) is damaged, and {damaged.Count - 1} more. Nothing was modified.");
        }
    }

    private async Task<Task<int>> StartAsync(
        PendingRestore restore, RestartLaunch launch, CancellationToken cancellation)
    {
        long last = store.Read(state => state.LastNumber);
        foreach (ICheckpointParticipant participant in options.Participants)
        {
            await participant.RestoringAsync(launch.Number, request, cancellation).ConfigureAwait(false);
        }

        jackets.Expect(restore);
        Task<int> ended = request.Launch(launch);
        Task first = await Task.WhenAny(restore.Restored.Task, ended).WaitAsync(cancellation).ConfigureAwait(false);
        if (first == ended)
        {
            // A program that had little left to do: what it said before it ended may not be read yet.
            await ((Task)restore.Restored.Task).WaitAsync(LastFrameTimeout, options.Time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!restore.Restored.Task.IsCompleted)
        {
            throw new IOException(
                $"The program exited with {await ended.ConfigureAwait(false)} before it was restored.");
        }

        try
        {
            await restore.Restored.Task.ConfigureAwait(false);
        }
        catch (CheckpointFailedException failed)
        {
            throw new IOException(failed.Message, failed); // the message then names the other checkpoints
        }

        store.Append(new RestartedFrom(launch.Number, last));
        options.Folder.NoteEnded(false);
        if (Directory.Exists(options.Folder.Unlinked))
        {
            Directory.Delete(options.Folder.Unlinked, recursive: true);
        }

        return ended;
    }
}
