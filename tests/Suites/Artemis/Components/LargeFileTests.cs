using System.Diagnostics;
using Ccr.Artemis.Tests.Support;
using Ccr.Client;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis.Tests;

/// <summary>Files that are too large to be read while their program stands.</summary>
public sealed class LargeFileTests : IDisposable
{
    private const int Page = JacketProtocol.PageBytes;
    private const long Large = 6 << 20;

    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-large-").FullName;
    private readonly BusyFiles _restless = new();
    private readonly Random _random = new(1);

    private string Name => Path.Combine(_folder, "file");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_large_file_is_read_when_the_program_goes_on()
    {
        using SafeFileHandle file = Make(Large);
        using FileReader reader = new(_folder, _restless);
        CapturedFile captured = Look(reader);
        reader.EndPause();
        Assert.Empty(captured.Chunks);

        Assert.Empty(reader.ReadRest());
        Assert.Equal(Page, Assert.Single(captured.Chunks).Length);
    }

    /// <summary>However little, and by whoever: its time of change tells.</summary>
    [Theory]
    [InlineData("written")]
    [InlineData("as it was")]
    [InlineData("cut")]
    [InlineData("emptied")]
    public void A_file_that_is_changed_before_it_is_read_is_read_in_time_at_the_next_checkpoints(string how)
    {
        using SafeFileHandle file = Make(Large);
        using (FileReader reader = new(_folder, _restless))
        {
            CapturedFile captured = Look(reader);
            reader.EndPause();
            Change(file, how);
            Assert.Same(captured, Assert.Single(reader.ReadRest()));
        }

        for (int standing = 0; standing < 2; standing++)
        {
            RandomAccess.Write(file, "as it stood"u8, 0);
            using FileReader next = new(_folder, _restless);
            CapturedFile captured = Look(next);
            next.EndPause();
            RandomAccess.Write(file, "and goes on"u8, 0);
            Assert.Empty(next.ReadRest());
            Assert.Equal("as it stood"u8, captured.Chunks[0].Read().AsSpan(0, 11));
        }

        using FileReader last = new(_folder, _restless);
        Assert.Empty(Look(last).Chunks);
    }

    /// <summary>
    /// A program that writes all the time, but rests after every second checkpoint, and stands for each only until it
    /// is let go on: each holds what the file was when it stood.
    /// </summary>
    [Fact]
    [Trait("Category", "Integration")]
    public async Task Each_checkpoint_holds_a_large_file_as_it_was_when_the_program_stood()
    {
        await using ServerBench bench = await ServerBench.StartAsync();
        using FakeJacket jacket = await bench.ProgramAsync();
        using SafeFileHandle file = Make(Large);
        jacket.Program.Capture(Name);
        using SemaphoreSlim runs = new(1);
        using CancellationTokenSource enough = new();
        Task writing = WriteAsync(file, runs, enough.Token);
        Dictionary<long, byte[]> held = [];
        Task<long> asked = jacket.AskedAsync();
        for (int i = 0; i < 12; i++)
        {
            bool rests = false;
            Task<CcrOutcome> taking = bench.Server.CheckpointAsync();
            while (await Task.WhenAny(asked, taking) == asked)
            {
                await (rests ? Task.CompletedTask : runs.WaitAsync());
                held[await asked] = await File.ReadAllBytesAsync(Name);
                await jacket.SaveAsync(await asked);
                rests = i % 2 == 1;
                _ = rests ? 0 : runs.Release();
                asked = jacket.AskedAsync();
            }

            _ = rests ? runs.Release() : 0;
            Assert.True((await taking).IsCommitted);
        }

        await enough.CancelAsync();
        await writing;
        long[] committed = [.. bench.Checkpoints.Where(c => c.Status == CheckpointStatus.Committed)
            .Select(c => c.Number)];
        Assert.NotEmpty(committed);
        Assert.All(committed, number => Assert.True(
            held[number].AsSpan().SequenceEqual(StoredFile.ContentOf(bench.Server.Store, number, Name)), $"{number}"));
    }

    private SafeFileHandle Make(long size)
    {
        SafeFileHandle file = File.OpenHandle(
            Name, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        RandomAccess.SetLength(file, size);
        RandomAccess.Write(file, "a few words"u8, size / 2);
        return file;
    }

    private CapturedFile Look(FileReader reader)
    {
        FakeProgram program = new(1);
        program.Capture(Name);
        return Assert.Single(FileCapture.Read(
            Environment.ProcessId, new SlabView(program.TakeSlab(1, full: true)), null, reader));
    }

    private static void Change(SafeFileHandle file, string how)
    {
        switch (how)
        {
            case "written":
                RandomAccess.Write(file, "x"u8, 0);
                break;
            case "as it was":
                RandomAccess.Write(file, "a few words"u8, Large / 2);
                break;
            case "cut":
                RandomAccess.SetLength(file, 0);
                RandomAccess.SetLength(file, Large);
                break;
            default:
                Assert.Equal(0, Libc.fallocate(
                    file, Libc.FallocatePunchHole | Libc.FallocateKeepSize, 0, Large));
                break;
        }
    }

    private async Task WriteAsync(SafeFileHandle file, SemaphoreSlim runs, CancellationToken enough)
    {
        byte[] octets = new byte[3 * Page];
        while (!enough.IsCancellationRequested)
        {
            await runs.WaitAsync(CancellationToken.None);
            _random.NextBytes(octets);
            RandomAccess.Write(file, octets.AsSpan(0, _random.Next(octets.Length)), _random.NextInt64(Large));
            if (_random.Next(20) == 0)
            {
                RandomAccess.SetLength(file, _random.NextInt64(Large / 2, Large));
            }

            runs.Release();
            await Task.Yield();
        }
    }
}
