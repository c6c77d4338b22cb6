namespace Ccr.Artemis;

/// <summary>The amounts in a checkpoint that a machine limits. They are read from its header alone.</summary>
/// <param name="MemoryBytes">Of all processes.</param>
/// <param name="FileBytes">Of all files that the program writes.</param>
/// <param name="LargestFileBytes">Of one of those.</param>
/// <param name="Files">The number of those files.</param>
/// <param name="Descriptors">The highest descriptor of any process, plus 1.</param>
/// <param name="Mappings">The most that any process has.</param>
/// <param name="Threads">Of all processes.</param>
/// <param name="Watches">Of inotify, in all processes.</param>
internal sealed record ResourceUsage(
    long MemoryBytes, long FileBytes, long LargestFileBytes, int Files, int Descriptors, int Mappings, int Threads,
    int Watches)
{
    internal static ResourceUsage Of(SegmentMetadata checkpoint, CheckpointFigures? figures)
    {
        List<ProcessResources> processes = ProcessResources.AllOf(checkpoint.Head);
        return new ResourceUsage(
            new SlabView(checkpoint.Head).Populated.ToArray().Sum(run => (long)(run.End - run.Start)),
            (long)checkpoint.Files.Sum(file => (double)file.Size),
            checkpoint.Files.Select(file => file.Size).DefaultIfEmpty().Max(),
            checkpoint.Files.Length,
            processes.SelectMany(one => one.Descriptors).Select(one => one.Number + 1).DefaultIfEmpty().Max(),
            processes.Select(one => one.View.Regions.Length).DefaultIfEmpty().Max(),
            Math.Max(figures?.Threads ?? 0, processes.Count),
            processes.Sum(one => one.View[Section.Watches].Length / one[LayoutField.WatchBytes]));
    }

    /// <summary>Whether a trial of the smaller checkpoint says too little about this one.</summary>
    internal bool HasOutgrown(ResourceUsage tried) =>
        MemoryBytes > (tried.MemoryBytes * 1.25) + (32 << 20) || FileBytes > (tried.FileBytes * 1.1) + (400 << 10)
        || Files > (tried.Files * 1.1) + 64 || Descriptors > (tried.Descriptors * 1.25) + 64
        || Mappings > (tried.Mappings * 1.25) + 256 || Threads > (tried.Threads * 1.25) + 16
        || Watches > (tried.Watches * 1.25) + 64;
}
