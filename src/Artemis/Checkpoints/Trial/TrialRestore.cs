using System.ComponentModel;
using System.Net.Sockets;
using Ccr.Common.Time;

namespace Ccr.Artemis;

/// <summary>
/// One trial restore: restores the last committed checkpoint in a sandbox, up to the last step before the program's own
/// code, and discards it. It takes no lock of the group's server, and can run in any process.
/// </summary>
internal sealed class TrialRestore(GroupFolder folder, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private long _number;
    private long _memoryBytes;
    private string[] _missing = [];

    /// <summary>The kinds of resources in the checkpoint that was tried.</summary>
    internal HashSet<string> Kinds { get; private set; } = [];

    /// <summary>What that checkpoint needs of this machine, or null if the trial did not get that far.</summary>
    internal MachineCheck? Machine { get; private set; }

    /// <summary>The amounts in that checkpoint, or null.</summary>
    internal ResourceUsage? Usage { get; private set; }

    /// <summary>A limit of this machine that they have reached, or null.</summary>
    internal string? Limit { get; private set; }

    internal Func<long> AvailableMemory { get; init; } = FreeMemory.Bytes;

    private string LockFile => Path.Combine(folder.Root, "trial.lock");

    /// <summary>Tries a group, and the parts that this machine keeps of it.</summary>
    internal static async Task<TrialReport> RunAsync(
        GroupFolder folder, TimeProvider time, CancellationToken cancellation)
    {
        SupportedSystem.Require();
        if (OperatingSystem.IsLinux() && FileStat.Behind(folder.Root)?.Owner is { } owner && owner != Libc.geteuid())
        {
            return new TrialRestore(folder, time).Report(
                TrialState.Pending, $"The group belongs to the user with ID {owner}. Run the command as that user.");
        }

        List<TrialReport> reports = [];
        foreach (GroupFolder one in folder.PartFolders.Prepend(folder))
        {
            reports.Add(await new TrialRestore(one, time).RunAsync(cancellation).ConfigureAwait(false));
            if (reports[^1].State == TrialState.Failed)
            {
                TrialScheduler.Request(one);
            }
        }

        return TrialReport.Worst(reports);
    }

    internal async Task<TrialReport> RunAsync(CancellationToken cancellation)
    {
        using CancellationTokenSource wanted = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task watching = GiveWayAsync(wanted);
        try
        {
            using FileStream turn = await AwaitTurnAsync(wanted.Token).ConfigureAwait(false);
            using TrialRoot root = new(folder);
            return await TryAsync(root, wanted.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return Report(TrialState.Postponed, "A restart of the group is in progress.");
        }
        catch (TrialPostponedException e)
        {
            return Report(TrialState.Postponed, e.Message);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException
            or CheckpointFailedException or SocketException or Win32Exception)
        {
            return Report(TrialState.Failed, Limit is null ? e.Message : $"{Limit} {e.Message}");
        }
        finally
        {
            await wanted.CancelAsync().ConfigureAwait(false);
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Whether a later checkpoint, or a change on this machine, may have ended this trial's pass.</summary>
    internal bool IsInQuestion(ResourceUsage now) => (Limit is null && MachineLimits.Reached(now) is not null)
        || (folder.Member is null && _memoryBytes + now.MemoryBytes - Usage?.MemoryBytes > AvailableMemory());

    private async Task<TrialReport> TryAsync(TrialRoot root, CancellationToken cancellation)
    {
        using SegmentStore segments = root.LinkLastCheckpoint(out _number);
        if (_number == 0)
        {
            return Report(TrialState.Pending, "No checkpoint has committed yet.");
        }

        CheckpointImage image = segments.ImageOf(_number);
        byte[] head = segments.Of(_number)!.ReadMetadata().Head;
        List<ProcessResources> processes = ProcessResources.AllOf(head);
        Kinds = ResourceKinds.Of(segments.Of(_number)!.ReadMetadata());
        if (processes.Count == 0 || FileManifest.Of(image, segments) is not { } manifest)
        {
            return Report(
                TrialState.OldJacket,
                "The program was started by Ccr 0.2.0 or earlier. With its old jacket, checkpoints need unchanged "
                + "executables and libraries, and have no trial restore. Repeat its 'artemis run' with --anew.");
        }

        NamedResources named = new(processes);
        Machine = new MachineCheck(image, manifest, named, folder);
        Usage = ResourceUsage.Of(
            segments.Of(_number)!.ReadMetadata(), folder.ReadState().Candidates.LastOrDefault()?.Figures);
        Limit = MachineLimits.Reached(Usage);
        _missing = Machine.MissingDirectories;
        if ((JacketFiles.Complaint() ?? CcrGuard.Problem(folder) ?? Machine.Defect
            ?? MachineLimits.FileTooLarge(Usage)) is { } defect)
        {
            return Report(TrialState.Failed, defect);
        }

        ProcessorCheck.Run(head, image, segments, ProcessorCheck.Here);
        RequireMemory(image);
        Verify(image, segments, cancellation);
        PrepareCopies(manifest, segments, cancellation);
        PendingRestore restore = root.Fill(image, segments, manifest, named, cancellation);
        await new TrialSandbox(folder, root, restore, time).RunAsync(head, cancellation).ConfigureAwait(false);
        return Report(TrialState.Passed, "");
    }

    private void RequireMemory(CheckpointImage image)
    {
        const long Reserve = 64L << 20;
        long pages = image.Pages.InOrder().Length + image.Files.Values
            .Where(file => file.Version.Flags.HasFlag(CaptureFlags.Unlinked))
            .Sum(file => (long)file.Blocks.InOrder().Length);
        long needed = (pages * JacketProtocol.PageBytes / 8 * 9) + Reserve, available = AvailableMemory();
        _memoryBytes = needed;
        if (needed > available)
        {
            throw new TrialPostponedException(
                $"It needs {needed >> 20} MiB of memory, and {available >> 20} MiB are available.");
        }
    }

    private static void Verify(CheckpointImage image, SegmentStore segments, CancellationToken cancellation)
    {
        if (PageCheck.Run([image.Pages.InOrder(), .. FilePacks.TablesOf(image, segments)], segments, null, cancellation)
            is [var first, ..])
        {
            throw new InvalidDataException($"The segment {first.Segment} is damaged at byte {first.Offset}.");
        }
    }

    /// <summary>A failover then finds the installed files compared, and the copies written.</summary>
    private void PrepareCopies(FileManifest manifest, SegmentStore segments, CancellationToken cancellation)
    {
        if (folder.Member is null)
        {
            FileCopies copies = new(folder, segments);
            copies.KeepOnly(manifest);
            foreach (PackedFile file in manifest.Files)
            {
                cancellation.ThrowIfCancellationRequested();
                copies.Provide(file);
            }
        }
    }

    private async Task GiveWayAsync(CancellationTokenSource wanted)
    {
        await Poll.UntilAsync(() => folder.IsRestarting, PollInterval, time, wanted.Token).ConfigureAwait(false);
        await wanted.CancelAsync().ConfigureAwait(false);
    }

    private Task<FileStream> AwaitTurnAsync(CancellationToken cancellation) => Poll.RetryAsync(
        () =>
        {
            cancellation.ThrowIfCancellationRequested();
            return Task.FromResult(new FileStream(LockFile, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None));
        },
        e => e is IOException { HResult: Libc.HeldByAnother }, PollInterval, time, cancellation);

    private TrialReport Report(TrialState state, string reason) =>
        new(state, reason, _number, time.GetUtcNow().ToUnixTimeMilliseconds()) { MissingDirectories = _missing };
}

/// <summary>A trial restore could not run now. That says nothing about the checkpoint.</summary>
internal sealed class TrialPostponedException(string message) : Exception(message);
