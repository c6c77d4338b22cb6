using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>A call takes effect wholly or not at all, and harms no other transaction.</summary>
public sealed class WholeCallTests
{
    private const string Tokyo = "tokyo.files";
    private const int Part = FileLimits.ContentOctetsMax;
    private const int MiB = 1 << 20;

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_large_call_past_a_limit_changes_nothing_and_the_transaction_goes_on()
    {
        await using FileNode node = await FileNode.StartAsync("tokyo");
        await using CcrClient client = await node.ConnectAsync();
        await using CcrFiles files = new();
        File.WriteAllText(Path.Combine(node.Root, "scan"), "old");
        await using AtomicAction action = await client.TransOpenAsync([Tokyo]);
        byte[] large = new byte[FileLimits.BranchOctetsMax + 1];

        await PastLimitAsync(files.ReplaceAsync(action, Tokyo, "scan", large));
        await PastLimitAsync(files.AppendAsync(action, Tokyo, "scan", large.AsMemory(2)));
        await PastLimitAsync(files.WriteAsync(action, Tokyo, "scan", 62 * MiB, large.AsMemory(0, 3 * MiB)));
        for (int i = 0; i < 4; i++)
        {
            await files.ReplaceTextAsync(action, Tokyo, $"fill-{i}", "");
            await files.WriteAsync(action, Tokyo, $"fill-{i}", (15 * MiB) + (MiB / 2), default);
        }

        await PastLimitAsync(files.ReplaceAsync(action, Tokyo, "scan", large.AsMemory(0, 3 * MiB)));
        await PastLimitAsync(files.ReplaceAsync(action, Tokyo, "new", large.AsMemory(0, 3 * MiB)));
        for (int i = 0; i < 4; i++)
        {
            await files.DeleteAsync(action, Tokyo, $"fill-{i}");
        }

        await files.ReplaceTextAsync(action, Tokyo, "note", "too large");
        await action.CommitAsync();
        Assert.Equal(["note", "scan"], CrashScenario.Files(node.Root).Keys.Order(StringComparer.Ordinal));
        Assert.Equal("old", node["scan"]);
    }

    [Fact]
    public async Task Parallel_calls_for_one_file_take_effect_in_their_order()
    {
        await using FileNode node = await FileNode.StartAsync("tokyo");
        await using CcrClient client = await node.ConnectAsync();
        await using CcrFiles files = new(), others = new();
        await using AtomicAction action = await client.TransOpenAsync([Tokyo]);

        Task first = files.ReplaceAsync(action, Tokyo, "f", Filled(1, Part + 5));
        Task<byte[]?> read = others.ReadAsync(action, Tokyo, "f");
        Task second = files.ReplaceAsync(action, Tokyo, "f", Filled(2, Part + 7));
        Task third = others.AppendAsync(action, Tokyo, "f", Filled(3, Part + 9));
        await Task.WhenAll(first, read, second, third);
        await action.CommitAsync();

        byte[] between = (await read)!;
        Assert.True(Filled(1, Part + 5).SequenceEqual(between));
        byte[] expected = [.. Filled(2, Part + 7), .. Filled(3, Part + 9)];
        Assert.True(expected.SequenceEqual(File.ReadAllBytes(Path.Combine(node.Root, "f"))));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Many_large_calls_at_once_do_not_break_the_shared_connection()
    {
        await using FileNode node = await FileNode.StartAsync("tokyo");
        await using CcrClient client = await node.ConnectAsync();
        await using CcrFiles files = new();
        await using AtomicAction action = await client.TransOpenAsync([Tokyo]);
        byte[] content = Filled(7, Part);
        string[] paths = [.. Enumerable.Range(0, 48).Select(i => $"f{i}")];

        await Task.WhenAll(paths.Select(path => files.ReplaceAsync(action, Tokyo, path, content)));
        byte[]?[] read = await Task.WhenAll(paths.Select(path => files.ReadAsync(action, Tokyo, path)));

        Assert.All(read, one => Assert.True(content.SequenceEqual(one!)));
    }

    [Fact]
    public async Task A_path_that_the_Server_could_not_decode_fails_alone_and_for_good()
    {
        await using FileNode node = await FileNode.StartAsync("tokyo");
        await using CcrClient client = await node.ConnectAsync();
        await using CcrFiles files = new();
        await using AtomicAction action = await client.TransOpenAsync([Tokyo]);
        await files.ReplaceTextAsync(action, Tokyo, "a", "1");

        foreach (int octets in new[] { FileLimits.PathOctetsMax + 1, 4_097, 2 * MiB })
        {
            CcrRefusedException refused = await PastLimitAsync(files.ReadAsync(action, Tokyo, new string('x', octets)));
            Assert.Contains($"{FileLimits.PathOctetsMax} bytes", refused.Message);
        }

        await Assert.ThrowsAsync<ArgumentNullException>(() => files.DeleteAsync(action, Tokyo, null!));
        await files.AppendTextAsync(action, Tokyo, "a", "2");
        await action.CommitAsync();
        Assert.Equal("12", node["a"]);
    }

    [Fact]
    public async Task A_change_that_does_not_say_what_follows_is_rejected_and_changes_nothing()
    {
        using Workbench bench = await new Workbench { ["scan"] = "old" }.OpenAsync();
        AtomicActionId action = bench.Begin();
        byte[] content = new byte[Part];
        FileOperation[] changes =
            [new ReplaceFile(content), new AppendFile(content), new WriteFile(0, content), new DeleteFile()];

        foreach (FileOperation change in changes)
        {
            FilesMessage answer =
                await bench.Store.ServeAsync(new FilesRequest(1, action, bench.Store.Incarnation, "scan", change));
            Assert.Equal(RefusalCode.ProtocolError, Assert.IsType<FilesRefused>(answer).Refusal.Code);
        }

        await bench.Replace(action, "note", "new");
        bench.Store.CommitOnePhase(action, Workbench.Branch(), Workbench.Manager);
        Assert.Equal(("old", "new"), (bench["scan"], bench["note"]));
    }

    [Fact]
    public async Task Two_requests_of_a_transaction_that_wait_for_one_file_are_both_served()
    {
        using Workbench bench = await new Workbench { ["a"] = "old" }.OpenAsync();
        AtomicActionId holder = bench.Begin(), waiter = bench.Begin();
        await bench.Read(holder, "a", forUpdate: true);
        Task both = Task.WhenAll(bench.Replace(waiter, "a", "1"), bench.Read(waiter, "a"));

        bench.Rollback(holder);

        await both.WaitAsync(TimeSpan.FromSeconds(10));
        Assert.Equal("1", await bench.Read(waiter, "a"));
    }

    [Fact]
    public async Task All_waiting_requests_of_a_deadlock_victim_get_a_transient_error()
    {
        using Workbench bench = await new Workbench().OpenAsync();
        AtomicActionId holder = bench.Begin(), victim = bench.Begin();
        await bench.Replace(holder, "a", "1");
        await bench.Replace(victim, "c", "1");
        Task<Refusal> parallel = bench.Refused(victim, "a", new DeleteFile());
        AtomicActionId third = bench.Begin();
        await bench.Replace(third, "d", "1");
        Task<FilesReply> waits = bench.Replace(third, "c", "2");

        Assert.Equal(RefusalCode.Deadlock, (await bench.Refused(victim, "d", new DeleteFile())).Code);

        Assert.Equal(RefusalCode.Deadlock, (await parallel).Code);
        await waits;
    }

    [Fact]
    public async Task A_write_error_after_a_one_phase_decision_is_no_rollback()
    {
        using Workbench bench = await new Workbench { ["a"] = "old", ["b"] = "old" }.OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", "new");
        await bench.Replace(action, "b", "new");
        bench.Fault = point => _ = point == FaultPoint.BetweenApplies ? throw new IOException("I/O error") : 0;

        Assert.Equal(BranchAnswer.Silent, bench.Store.CommitOnePhase(action, Workbench.Branch(), Workbench.Manager));

        bench.Fault = _ => { };
        await bench.ReopenAsync();
        Assert.Equal(("new", "new"), (bench["a"], bench["b"]));
    }

    [Fact]
    public async Task The_limit_of_open_transactions_is_transient()
    {
        using Workbench bench = await new Workbench().OpenAsync();
        AtomicActionId[] open = [.. Enumerable.Range(0, FileLimits.OpenActionsMax).Select(_ => bench.Begin())];
        Assert.True(CcrRetry.IsPassing(bench.Store.Begin(bench.NewAction(), Workbench.Branch()).Refusal!));
        bench.Rollback(open[0]);
        bench.Begin();
    }

    private static byte[] Filled(byte value, int length)
    {
        byte[] octets = new byte[length];
        Array.Fill(octets, value);
        return octets;
    }

    private static async Task<CcrRefusedException> PastLimitAsync(Task call)
    {
        CcrRefusedException refused = await Assert.ThrowsAsync<CcrRefusedException>(() => call);
        Assert.Equal((RefusalCode.Limit, false), (refused.Refusal.Code, refused.IsTransient));
        return refused;
    }
}
