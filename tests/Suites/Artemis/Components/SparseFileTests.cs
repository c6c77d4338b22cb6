using Ccr.Artemis.Tests.Support;
using Ccr.Client;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis.Tests;

/// <summary>A file of many GiB of which little is data, as databases and images of disks are.</summary>
public sealed class SparseFileTests : IDisposable
{
    private const long Size = 200L << 30;
    private const long DataMost = 1 << 20;

    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-sparse-").FullName;

    private string Name => Path.Combine(_folder, "file");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Holes_stay_holes_through_a_checkpoint_and_a_restart()
    {
        await using ServerBench bench = await ServerBench.StartAsync();
        using FakeJacket jacket = await bench.ProgramAsync();
        Make();
        jacket.Program.Capture(Name);
        Assert.True((await bench.TakeAsync(jacket)).IsCommitted);
        Change();
        Assert.True((await bench.TakeAsync(jacket)).IsCommitted);
        Assert.InRange(bench.Server.Store.Segments.BytesOnDisk, 1, 2 * DataMost);

        PutBack(bench.Server.Store, 2);
        IsChanged(Name);
        PutBack(bench.Server.Store, 1); // fills what was emptied, and empties what was filled
        IsMade(Name);
        File.Delete(Name);
        PutBack(bench.Server.Store, 2);
        IsChanged(Name);
    }

    [Fact]
    public async Task They_stay_holes_at_the_backup()
    {
        await using BackupBench bench = await BackupBench.StartAsync(files: _folder);
        using FakeJacket jacket = await bench.ProgramAsync();
        Make();
        CcrOutcome outcome = await bench.TakeAsync(jacket);
        Assert.True(outcome.IsCommitted, outcome.Refusal?.Text);

        File.Delete(Name);
        PutBack(bench.Backup.Store, jacket.LastNumber);
        IsMade(Name);
    }

    private void PutBack(GroupStore store, long number) =>
        FileRestore.All(store.Segments.ImageOf(number), store.Segments, _folder);

    private void Make()
    {
        using SafeFileHandle file = File.OpenHandle(Name, FileMode.CreateNew, FileAccess.ReadWrite);
        RandomAccess.SetLength(file, Size);
        RandomAccess.Write(file, "first"u8, 0);
        RandomAccess.Write(file, "middle"u8, Size / 2);
        RandomAccess.Write(file, "last"u8, Size - 4);
    }

    private void Change()
    {
        const int Hole = Libc.FallocatePunchHole | Libc.FallocateKeepSize;
        using SafeFileHandle file = File.OpenHandle(Name, FileMode.Open, FileAccess.ReadWrite);
        Assert.Equal(0, Libc.fallocate(file, Hole, Size / 2, JacketProtocol.PageBytes));
        RandomAccess.Write(file, "third"u8, Size / 3);
    }

    private static void IsMade(string path) => Holds(path, ("first", 0), ("middle", Size / 2), ("last", Size - 4));

    private static void IsChanged(string path) => Holds(path, ("first", 0), ("third", Size / 3), ("last", Size - 4));

    /// <summary>These words, and nothing else.</summary>
    private static void Holds(string path, params (string Word, long At)[] words)
    {
        using SafeFileHandle file = File.OpenHandle(path);
        Assert.Equal(Size, RandomAccess.GetLength(file));
        long data = 0;
        foreach ((long start, long end) in FileRanges.DataOf(file, Size))
        {
            byte[] octets = new byte[end - start];
            Assert.Equal(octets.Length, FileRanges.Fill(file, octets, start));
            foreach ((string word, long at) in words.Where(word => word.At >= start && word.At < end))
            {
                Span<byte> there = octets.AsSpan((int)(at - start), word.Length);
                Assert.Equal(word, System.Text.Encoding.ASCII.GetString(there));
                there.Clear();
            }

            Assert.False(octets.AsSpan().ContainsAnyExcept((byte)0));
            data += octets.Length;
        }

        Assert.InRange(data, 3, DataMost);
    }
}
