using Ccr.Protocol;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>How a program is started again.</summary>
public sealed record RestartRequest
{
    /// <summary>The checkpoint; null: the highest taken among the committed (SEM-21).</summary>
    public long? At { get; init; }

    /// <summary>Starts the program; its task ends when the program, or its launcher, has ended.</summary>
    public required Func<RestartLaunch, Task<int>> Launch { get; init; }

    /// <summary>
    /// Rolls an action back by hand at this node's manager: the node that decides is gone, and nobody else minds. If it
    /// fails, it is called again while the checkpoint is in doubt. Null: that is left to the user.
    /// </summary>
    public Func<AtomicActionId, CancellationToken, Task>? RollBack { get; init; }

    /// <summary>The other node is fenced, or has lost at the witness: nobody waits for it to tell a decision.</summary>
    public bool IsTakeOver { get; init; }

    /// <summary>Told what is waited for, and what is done.</summary>
    public Action<string> Tell { get; init; } = static _ => { };

    /// <summary>Told octets that were checked, and all octets there are to check.</summary>
    public Action<long, long>? Progress { get; init; }

    /// <summary>False only for tests that show what happens without.</summary>
    internal bool RestoresFiles { get; init; } = true;

    /// <summary>Its registers; tests pretend to have an older one.</summary>
    internal uint Processor { get; init; } = ProcessorCheck.Here;
}

/// <summary>What a restart did.</summary>
/// <param name="Number">The checkpoint.</param>
/// <param name="Pages">Pages that it has.</param>
/// <param name="Files">Files that were put back.</param>
/// <param name="Ended">Ends with the program.</param>
public sealed record RestartReport(long Number, long Pages, int Files, Task<int> Ended);

/// <summary>
/// One restart: settles what is in doubt, chooses, checks every page before anything is touched, puts files back,
/// writes the plan, and starts the program.
/// </summary>
internal sealed class ProgramRestart(
    CheckpointServerOptions options, GroupStore store, MemberGate gate, RestartRequest request)
{
    private const int ToldMost = 5;
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WordsPatience = TimeSpan.FromSeconds(1);

    internal async Task<RestartReport> RunAsync(CancellationToken cancellation)
    {
        await AwaitEndAsync(cancellation).ConfigureAwait(false);
        await new DoubtSettling(options, store, request).RunAsync(cancellation).ConfigureAwait(false);
        using IDisposable still = store.HoldFolding(); // the plan names segments by their paths
        long number = Choose();
        try
        {
            CheckpointImage image = store.Segments.ImageOf(number);
            ReadOnlyMemory<PageEntry> pages = image.Pages.InOrder();
            byte[] head = store.Segments.Of(number)!.ReadParts().Head;
            Check(number, image, pages, cancellation);
            ProcessorCheck.Run(head, image, store.Segments, request.Processor);
            WornLibrary? library = LibraryRestore.PutBack(options.Folder, number, image, store.Segments, head);
            Dictionary<int, string> files = request.RestoresFiles ? RestoreFiles(number, image, head) : [];
            PendingRestore restore = new(options.Folder, image, WritePlans(head, pages.Span, files, library));
            RestartLaunch launch = new(number, new SlabView(head).Head.MonotonicNs)
            {
                Library = library,
                IsGroup = restore.IsGroup,
            };
            Task<int> ended = await StartAsync(restore, launch, cancellation).ConfigureAwait(false);
            return new RestartReport(
                number, pages.Length, image.Files.Values.Count(file => file.IsOrdinary), ended);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            throw new CheckpointFailedException(e.Message + Others(number), e);
        }
    }

    /// <summary>The processes of a cut; none where one was alone.</summary>
    private List<MemberHead> WritePlans(
        byte[] head, ReadOnlySpan<PageEntry> pages, Dictionary<int, string> files, WornLibrary? library)
    {
        SlabView view = new(head);
        if (view.IsGroup)
        {
            return GroupPlans.Write(options.Folder, head, pages, store.Segments, files, library);
        }

        LaunchRecord.Rewrite(options.Folder.LaunchRecord, view[Section.Start]);
        PlanWriter.Write(options.Folder.Plan, head, pages, store.Segments, options.Folder.Segments, files, library);
        return [];
    }

    /// <summary>What was killed a moment ago writes its files until the last thread is gone.</summary>
    private async Task AwaitEndAsync(CancellationToken cancellation)
    {
        DateTimeOffset until = options.Time.GetUtcNow() + EndPatience;
        while (options.Folder.Member is { } pid)
        {
            if (options.Time.GetUtcNow() >= until)
            {
                throw new CheckpointFailedException(
                    $"The program of the group '{options.Folder.Name}' is alive as process {pid}: end it first "
                    + $"(kill {pid}).");
            }

            await Task.Delay(Look, options.Time, cancellation).ConfigureAwait(false);
        }
    }

    private long Choose()
    {
        if (request.At is { } at)
        {
            CheckpointRecord one = store.Read(state => state[at]) ?? throw new CheckpointFailedException(
                $"There is no checkpoint {at}.{Others(at)}");
            return one.Status == CheckpointStatus.Committed ? at : throw new CheckpointFailedException(
                $"Checkpoint {at} was never committed, and cannot be restarted from.{Others(at)}");
        }

        long last = store.Read(state => state.Candidates.LastOrDefault()?.Number)
            ?? throw new CheckpointFailedException($"The group '{options.Folder.Name}' has no committed checkpoint.");
        return !options.Folder.HasEnded ? last : throw new CheckpointFailedException(
            $"The program of '{options.Folder.Name}' has ended by itself, and its last answers have left: a restart "
            + $"would undo them. Begin again with 'run --anew', or go back all the same with --at {last}.");
    }

    private string Others(long number)
    {
        long[] others = store.Read(state => state.Checkpoints
            .Where(c => c.Status == CheckpointStatus.Committed && c.Number != number).Select(c => c.Number).ToArray());
        return others.Length == 0 ? "" : $" Others can be chosen with --at: {string.Join(", ", others)}.";
    }

    private void Check(
        long number, CheckpointImage image, ReadOnlyMemory<PageEntry> pages, CancellationToken cancellation)
    {
        long all = 0;
        foreach (ref readonly PageEntry entry in pages.Span)
        {
            all += entry.Place.IsZero ? 0 : WireWords.PageOctets;
        }

        long done = 0;
        IReadOnlyList<DamagedPage> damaged = PageCheck.Run(
            [pages, .. image.Files.Values.Select(f => f.Blocks.InOrder())], store.Segments,
            part => request.Progress?.Invoke(Interlocked.Add(ref done, part), all),
            cancellation);
        if (damaged.Count > 0)
        {
            throw new InvalidDataException(
                $"Checkpoint {number} cannot be restarted from: page {damaged[0].Address:x} (segment "
                + $"{damaged[0].Segment}, byte {damaged[0].Offset}) is damaged, and {damaged.Count - 1} more. Nothing "
                + "was touched.");
        }
    }

    /// <summary>First names and files that were closed, then those that the checkpoint holds.</summary>
    private Dictionary<int, string> RestoreFiles(long number, CheckpointImage image, byte[] head)
    {
        FilesBefore before = options.Folder.Before;
        long sinceNs = store.Segments.Of(number)!.ProgramTimeNs;
        if (before.BranchOf(number) is { } branch)
        {
            request.Tell(
                $"An earlier restart went back behind checkpoint {number}: files that were closed at it are put back "
                + $"to what they were at checkpoint {branch.Number}.");
            sinceNs = branch.AtNs;
        }

        if (before.HasLostSince(sinceNs))
        {
            request.Tell(
                $"Not all that the program changed after checkpoint {number} could be kept as it was (full disk, no "
                + "right to read it, or a child without a jacket): look at its files.");
        }

        if (store.Read(state => state.Checkpoints.Any(
            c => c.Number > number && c.Status == CheckpointStatus.Committed)))
        {
            before.LeaveBehind(number, store.Read(state => state.LastNumber), sinceNs);
        }

        Aside aside = new(options.Folder.Undone);
        new ChangesUndone(before, sinceNs, aside, request.Tell).PutBack();
        FolderCapture.MoveOthers(options.Settings.Files, options.Folder.GroupRoot, image, aside);
        FolderShape.Make(image, aside);
        TellMoved(number, aside.Moved);
        Dictionary<int, string> files = FileRestore.All(
            image, store.Segments, options.Folder.Unlinked,
            [.. new SlabView(head).Captures.ToArray().Select(capture => capture.MtimeNs)]);
        FolderShape.GiveRights(image);
        before.ForgetSince(sinceNs);
        return files;
    }

    private void TellMoved(long number, List<(string From, string To)> moved)
    {
        foreach ((string from, string to) in moved.Take(ToldMost))
        {
            request.Tell($"'{from}' was made after checkpoint {number}, and is '{to}' now.");
        }

        if (moved.Count > ToldMost)
        {
            request.Tell($"So were {moved.Count - ToldMost} more, which are in '{options.Folder.Undone}' now.");
        }
    }

    private async Task<Task<int>> StartAsync(
        PendingRestore restore, RestartLaunch launch, CancellationToken cancellation)
    {
        long last = store.Read(state => state.LastNumber);
        foreach (ICutParty party in options.Parties)
        {
            await party.RestartAsync(launch.Number, request.At is not null, cancellation).ConfigureAwait(false);
        }

        gate.Expect(restore);
        Task<int> ended = request.Launch(launch);
        Task first = await Task.WhenAny(restore.Restored.Task, ended).WaitAsync(cancellation).ConfigureAwait(false);
        if (first == ended)
        {
            // A program that had little left to do: what it said before it ended may not be read yet.
            await Task.WhenAny(restore.Restored.Task, Task.Delay(WordsPatience, options.Time, cancellation))
                .ConfigureAwait(false);
        }

        if (!restore.Restored.Task.IsCompleted)
        {
            throw new IOException(
                $"The program ended with {await ended.ConfigureAwait(false)} before it was restored.");
        }

        await restore.Restored.Task.ConfigureAwait(false);
        store.Note(new RestartedFrom(launch.Number, last));
        options.Folder.NoteEnded(false);
        if (Directory.Exists(options.Folder.Unlinked))
        {
            Directory.Delete(options.Folder.Unlinked, recursive: true);
        }

        return ended;
    }
}
