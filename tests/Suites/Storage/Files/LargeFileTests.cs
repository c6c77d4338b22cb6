using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Storage.Tests.Files;

/// <summary>A file's size is no limit. The files here have holes, and reading one would take minutes.</summary>
public sealed class LargeFileTests
{
    private const long Size = 1L << 40;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_huge_file_is_changed_without_being_read(bool restarts)
    {
        using Workbench bench = await OpenAsync("log", "gone", "small", "moved");
        AtomicActionId action = bench.Begin();

        await bench.Do(action, "log", new AppendFile("end"u8.ToArray()));
        await bench.Do(action, "log", new WriteFile(Size / 2, "half"u8.ToArray()));
        await bench.Do(action, "gone", new DeleteFile());
        await bench.Replace(action, "small", "new");
        await bench.Do(action, "moved", new MoveFile("old/there"));

        FilesReply end = await bench.Do(action, "log", new ReadFile(false, Size, 9));
        Assert.Equal("end"u8, end.Content.Span);
        Assert.InRange(bench.Store.OctetsHeld, 1, 64 << 10);
        Assert.Equal(BranchAnswer.Ready, bench.Prepare(action));
        Assert.Equal(BranchAnswer.Committed, (restarts ? await bench.ReopenAsync() : bench).Commit(action));
        using SafeFileHandle log = bench.Open("log", Libc.OpenReadOnly);
        byte[] half = new byte[4];
        RandomAccess.Read(log, half, Size / 2);
        Assert.Equal("half"u8, half);
        Assert.Equal(
            (Size + 3, "new", Size),
            (FileStat.Of(log).Size, bench["small"], new FileInfo(Path.Combine(bench.Root, "old/there")).Length));
        Assert.False(bench.Has("gone") || bench.Has("moved"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_change_far_into_a_file_that_is_to_be_deleted_is_not_lost(bool isPrepared)
    {
        using Workbench bench = await OpenAsync("a");
        AtomicActionId action = bench.Begin();
        await bench.Do(action, "a", new DeleteFile());
        BranchAnswer? vote = isPrepared ? bench.Prepare(action) : null;
        using (SafeFileHandle file = bench.Open("a", Libc.OpenReadWrite))
        {
            RandomAccess.Write(file, "x"u8, Size / 2);
        }

        string result = vote is null ? $"{bench.Prepare(action).Kind}" : $"{bench.Commit(action).Outcome}";

        Assert.Equal(isPrepared ? "Mix" : "Refused", result);
        Assert.True(bench.Has("a"));
    }

    private static Task<Workbench> OpenAsync(params string[] names)
    {
        Workbench bench = new();
        foreach (string name in names)
        {
            using SafeFileHandle file = bench.Open(name, Libc.OpenReadWrite | Libc.OpenCreate);
            RandomAccess.SetLength(file, Size);
            File.SetLastWriteTimeUtc(file, DateTime.UtcNow.AddHours(-1));
        }

        return bench.OpenAsync();
    }
}
