using Ccr.Artemis.Storage.Files;
using Ccr.Artemis.Tests.Support;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis.Tests.Components;

/// <summary>The primary and the backup share the directory here, as they may on one machine or with NFS.</summary>
public sealed class StandbyFilesTests : IDisposable
{
    private const int Page = JacketProtocol.PageBytes;

    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-standby-").FullName;

    private string Name => Path.Combine(_folder, "file");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData((30 * Page) + 5)]
    [InlineData((50 * Page) + 5)]
    public async Task A_copy_gets_later_changes_and_touches_nothing_before_the_restart(int size)
    {
        await using BackupBench bench = await BackupBench.StartAsync(files: _folder);
        using FakeJacket jacket = await bench.ProgramAsync();
        using StandbyFiles standby = new(bench.Kept);
        SegmentStore segments = bench.Backup.Store.Segments;
        byte[] content = new byte[40 * Page];
        Random.Shared.NextBytes(content);
        File.WriteAllBytes(Name, content);
        CheckpointImage first = await TakeAsync();
        Change(size, zeroed: 3);
        content = File.ReadAllBytes(Name);

        standby.Update(first.Files.Values, segments, [_folder], default);
        Assert.Equal(content, File.ReadAllBytes(Name));
        FileId? copy = FileState.Under(Directory.GetFiles(Path.Combine(bench.Kept.Root, "standby")).Single())?.Id;
        standby.Update((await TakeAsync()).Files.Values, segments, [_folder], default);
        Change(size + (2 * Page), zeroed: 7);
        content = File.ReadAllBytes(Name);
        CheckpointImage last = await TakeAsync();
        Change(size, zeroed: 11);
        FileRestore.All(last, segments, bench.Kept.Root, standby: standby);

        Assert.Equal(content, File.ReadAllBytes(Name));
        Assert.Equal(copy, FileState.Under(Name)?.Id);

        async Task<CheckpointImage> TakeAsync()
        {
            Assert.True((await bench.TakeAsync(jacket)).IsCommitted);
            return segments.ImageOf(jacket.LastNumber);
        }
    }

    private void Change(int size, int zeroed)
    {
        using SafeFileHandle file = File.OpenHandle(Name, FileMode.Open, FileAccess.ReadWrite);
        RandomAccess.SetLength(file, size);
        RandomAccess.Write(file, new byte[Page], zeroed * Page);
        RandomAccess.Write(file, Guid.NewGuid().ToByteArray(), ((zeroed + 2) * Page) - 8);
    }
}
