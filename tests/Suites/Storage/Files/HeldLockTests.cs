using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>What the file Server tells an operator about its locks.</summary>
public sealed class HeldLockTests
{
    private static readonly ReplaceFile Replace = new("x"u8.ToArray());

    [Fact]
    public async Task Each_holder_is_listed_with_the_others_that_wait_for_it()
    {
        using Workbench bench = await new Workbench { ["a"] = "old" }.OpenAsync();
        AtomicActionId reader = bench.Begin(), upgrader = bench.Begin(), rival = bench.Begin();
        await bench.Read(reader, "a");
        await bench.Read(upgrader, "a");
        await bench.Replace(reader, "report", "1");
        Task waits = Task.WhenAll(bench.Do(upgrader, "a", Replace), bench.Do(rival, "report/1", Replace));

        HashSet<HeldLock> expected =
        [
            new(reader, "a", false, [upgrader]), new(upgrader, "a", false, []), new(reader, "report", true, [rival]),
            new(rival, "report/1", true, []),
        ];
        Assert.Equal(expected, bench.Store.HeldLocks().ToHashSet());

        bench.Rollback(reader);
        await waits;
        Assert.All(bench.Store.HeldLocks(), held => Assert.Empty(held.Waiters));
    }

    [Fact]
    public async Task Failures_count_against_a_holder_for_as_long_as_it_holds_the_lock()
    {
        using Workbench bench = await new Workbench().OpenAsync();
        AtomicActionId blocker = bench.Begin(), givesUp = bench.Begin();
        await bench.Replace(blocker, "a", "1");
        Task<Refusal> waits = bench.Refused(givesUp, "a", Replace);
        bench.Rollback(givesUp);
        await waits;
        waits = bench.Refused(bench.Begin(), "a", Replace);
        bench.Time.Advance(TimeSpan.FromSeconds(30));
        await waits;

        HeldLock blamed = new(blocker, "a", true, []) { Failed = 2, FailedForMs = 30_000 };
        Assert.Equal(blamed, Assert.Single(bench.Store.HeldLocks()));

        AtomicActionId next = bench.Begin();
        Task<FilesReply> served = bench.Do(next, "a", Replace);
        bench.Rollback(blocker);
        await served;
        Assert.Equal(new HeldLock(next, "a", true, []), Assert.Single(bench.Store.HeldLocks()));
    }
}
