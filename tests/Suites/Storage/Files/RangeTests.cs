using System.Security.Cryptography;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Records;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Tests;

/// <summary>An image holds only the ranges that change (SEM-20).</summary>
public sealed class RangeTests
{
    private static readonly string Old = new('o', 5_000);

    [Fact]
    public async Task An_append_to_a_large_file_takes_one_sector_and_no_image_file()
    {
        using Workbench bench = await new Workbench { ["log"] = new string('o', (8 << 20) + 5) }.OpenAsync();
        AtomicActionId action = bench.Begin();

        await bench.Do(action, "log", new AppendFile("line"u8.ToArray()));

        Assert.Equal(512, bench.Store.OctetsHeld);
        Assert.Equal(BranchAnswer.Ready, bench.Prepare(action));
        Assert.Empty(bench.StateFiles("image-"));
        Assert.Equal(BranchAnswer.Committed, (await bench.ReopenAsync()).Commit(action));
        Assert.Equal(new string('o', (8 << 20) + 5) + "line", bench["log"]);
    }

    [Theory]
    [InlineData(100, false, "Committed")]
    [InlineData(100, true, "Committed")]
    [InlineData(2_000, false, "Refused")]
    [InlineData(2_000, true, "Mix")]
    [InlineData(5_000, false, "Refused")]
    [InlineData(5_000, true, "Mix")]
    public async Task A_change_without_a_lock_is_never_overwritten(int at, bool isPrepared, string result)
    {
        using Workbench bench = await new Workbench { ["a"] = Old }.OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Do(action, "a", new WriteFile(2_010, "n"u8.ToArray()));
        BranchAnswer? vote = isPrepared ? bench.Prepare(action) : null;
        using (SafeFileHandle file = bench.Open("a", Libc.OpenReadWrite))
        {
            RandomAccess.Write(file, "x"u8, at);
        }

        vote ??= bench.Prepare(action);

        Assert.Equal(result, vote == BranchAnswer.Ready ? $"{bench.Commit(action).Outcome}" : $"{vote.Kind}");
        Assert.Equal(('x', result == "Committed" ? 'n' : 'o'), (bench["a"][at], bench["a"][2_010]));
    }

    [Fact]
    public async Task A_change_without_a_lock_between_a_write_and_a_replacement_is_refused()
    {
        using Workbench bench = await new Workbench { ["a"] = Old }.OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Do(action, "a", new WriteFile(0, "n"u8.ToArray()));
        bench["a"] = "x" + Old[1..];
        await bench.Replace(action, "a", "new");

        Assert.Contains("takes no lock", bench.Prepare(action).Refusal!.Text);
    }

    [Fact]
    public async Task Random_writes_are_recovered_from_any_mixture_of_old_and_new_sectors()
    {
        Random random = new(TestSeed.Of(20));
        using Workbench bench = await new Workbench().OpenAsync();
        List<(AtomicActionId Action, byte[] Old, byte[] Fresh)> runs = [];
        for (int i = 0; i < 60; i++)
        {
            byte[] old = Noise(random, random.Next(12) * (i % 2 == 0 ? 512 : 499));
            File.WriteAllBytes(Path.Combine(bench.Root, $"{i}"), old);
            AtomicActionId action = bench.Begin();
            byte[] fresh = await ChangeAsync(bench, action, $"{i}", old, random);
            Assert.NotEqual(AnswerKind.Refused, bench.Prepare(action).Kind);
            runs.Add((action, old, fresh));
        }

        bench.Store.Dispose();
        File.Delete(bench.NotesFile); // any of the commits may have begun
        foreach ((int i, (_, byte[] old, byte[] fresh)) in runs.Index())
        {
            File.WriteAllBytes(Path.Combine(bench.Root, $"{i}"), Torn(old, fresh, random));
        }

        await bench.OpenAsync();
        Assert.All(runs, run => Assert.Equal(BranchAnswer.Committed, bench.Commit(run.Action)));
        Assert.All(runs, (run, i) => Assert.Equal(run.Fresh, File.ReadAllBytes(Path.Combine(bench.Root, $"{i}"))));
    }

    /// <summary>A deletion of format 1 has no checksums of sectors.</summary>
    [Theory]
    [InlineData("old", DoneOutcome.Committed)]
    [InlineData("new", DoneOutcome.Mix)]
    public async Task A_deletion_in_an_image_of_format_1_is_checked_by_its_hash(string content, object outcome)
    {
        using Workbench bench = new() { ["a"] = content };
        BranchKey key = new(CrashScenario.Action, Workbench.Branch());
        Directory.CreateDirectory(bench.State);
        File.WriteAllBytes(Path.Combine(bench.State, $"image-{StateFolder.Digest(key)}"), DeletionOfFormat1(key));

        await bench.OpenAsync();

        Assert.Equal(outcome, bench.Commit(key.Action).Outcome);
        Assert.Equal(content != "old", bench.Has("a"));
    }

    private static byte[] DeletionOfFormat1(BranchKey key)
    {
        using MemoryStream head = new();
        using BinaryWriter writer = new(head);
        byte[] log = new byte[LogIdentity.Octets];
        Workbench.Manager.Log.Write(log);
        Array.ForEach([$"{key.Action}", $"{key.Branch}", Workbench.Manager.Node.Value], writer.Write);
        writer.Write([.. log, .. Bytes((int)Workbench.Manager.Epoch), 0, .. Bytes(1), 1, (byte)'a', 3, 1]);
        writer.Write([.. new byte[8], .. Bytes(3), .. Bytes(0), .. Bytes(32), .. SHA256.HashData("old"u8)]);
        writer.Write(new byte[16]); // no sums, no edge, no hash, and the length 0
        byte[] octets = head.ToArray();
        return [.. "CCRREDO1"u8, .. Bytes(octets.Length), .. Bytes((int)Crc32C.Of(octets)), .. octets];

        static byte[] Bytes(int number) => BitConverter.GetBytes(number);
    }

    private static async Task<byte[]> ChangeAsync(
        Workbench bench, AtomicActionId action, string path, byte[] content, Random random)
    {
        for (int calls = random.Next(1, 6); calls > 0; calls--)
        {
            byte[] part = Noise(random, random.Next(1_100));
            int kind = random.Next(8), at = kind == 0 ? 0 : kind < 3 ? content.Length : random.Next(7_000);
            FileOperation call =
                kind == 0 ? new ReplaceFile(part) : kind < 3 ? new AppendFile(part) : new WriteFile(at, part);
            await bench.Do(action, path, call);
            content = kind == 0 ? part : [.. content, .. new byte[Math.Max(0, at + part.Length - content.Length)]];
            part.CopyTo(content, at);
            Assert.Equal(content, (await bench.Do(action, path, new ReadFile(false, 0, 20_000))).Content.ToArray());
        }

        return content;
    }

    private static byte[] Torn(byte[] old, byte[] fresh, Random random)
    {
        byte[] torn = [.. old, .. new byte[random.Next(Math.Max(0, fresh.Length - old.Length) + 1)]];
        for (int at = 0; at < Math.Min(torn.Length, fresh.Length); at += 512)
        {
            int length = random.Next(2) * Math.Min(512, Math.Min(torn.Length, fresh.Length) - at);
            fresh.AsSpan(at, length).CopyTo(torn.AsSpan(at));
        }

        return torn;
    }

    private static byte[] Noise(Random random, int length)
    {
        byte[] octets = new byte[length];
        random.NextBytes(octets);
        return octets;
    }
}
