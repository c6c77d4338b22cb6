using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Resources.Databases.Tests;

/// <summary>A decision is deleted only when every database of the node has been looked at.</summary>
public sealed class DecisionSweepTests
{
    private static readonly ManagerIdentity Self = new(NodeName.Parse("tokyo"), new LogIdentity(1), 1);

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public async Task Nothing_is_deleted_while_a_known_database_is_not_served(bool isOneMissing, int sweeps)
    {
        string folder = Directory.CreateTempSubdirectory("ccr-sweep").FullName;
        DatabaseRegistry registry = DatabaseRegistry.Open(Path.Combine(folder, "databases.json"));
        WorkerParts parts = new(Self, registry, new DatabasesOptions(), TimeProvider.System, NullLogger.Instance);
        Decisions decisions = new();
        DatabaseDefinition orders = new("orders", "postgresql", "", "", "");
        registry.Put(orders);
        if (isOneMissing)
        {
            registry.Put(orders with { Name = "stock", Kind = "mysql" }); // its driver cannot be loaded
        }

        await using (DatabaseSet databases = new(parts, Path.Combine(folder, "nobody.sock")))
        {
            await ServeAsync(databases, orders, new FakeDatabase { Decisions = decisions });
            Exception? why = await Record.ExceptionAsync(
                () => new ManagerCleanup(databases, parts).SweepAsync(CancellationToken.None));
            Assert.Equal(isOneMissing, why?.Message.Contains("remove stock --gone", StringComparison.Ordinal) ?? false);
        }

        Assert.Equal(sweeps, decisions.Sweeps);
        Directory.Delete(folder, recursive: true);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public async Task ADatabaseThatWasDroppedHoldsUpNobodysOldDecisions(bool isDropped, int sweeps)
    {
        Decisions decisions = new();
        await WithTwoAsync(decisions, new FakeDatabase { Identity = "7/9/5432" }, async (databases, parts, stock) =>
        {
            (stock.IsDown, stock.IsDropped) = (true, isDropped);
            Exception? why = await Record.ExceptionAsync(
                () => new ManagerCleanup(databases, parts).SweepAsync(CancellationToken.None));
            Assert.Equal(isDropped, why is null);
        });
        Assert.Equal(sweeps, decisions.Sweeps);
    }

    /// <summary>8 bits name the database that decides: one that does not answer counts only if it may be it.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ADatabaseThatDoesNotAnswerHoldsUpOnlyWhatItMayHaveDecided(bool mayBeIt)
    {
        Decisions orders = new() { Number = 1 }, dead = new() { IsDown = true };
        FakeDatabase stock = new() { Identity = "7/9/5432", Decisions = dead };
        await WithTwoAsync(orders, stock, async (databases, _, _) =>
        {
            ulong number = databases.Find("stock")!.Known.Number!.Value;
            orders.Number = mayBeIt ? number : number + 1;
            DecisionPlace place = new(Guid.NewGuid(), AssistedName.ShortOf(orders.Number), IsShort: true);
            (bool? commits, string whyNot) = await databases.Decisions.AskAsync(place, CancellationToken.None);
            Assert.Equal(mayBeIt ? null : false, commits);
            Assert.Equal(mayBeIt, whyNot.Contains("stock", StringComparison.Ordinal));
        });
    }

    private static async Task WithTwoAsync(
        IDecisions decisions, FakeDatabase stock, Func<DatabaseSet, WorkerParts, FakeDatabase, Task> test)
    {
        string folder = Directory.CreateTempSubdirectory("ccr-sweep").FullName;
        DatabaseRegistry registry = DatabaseRegistry.Open(Path.Combine(folder, "databases.json"));
        WorkerParts parts = new(Self, registry, new DatabasesOptions(), TimeProvider.System, NullLogger.Instance);
        await using (DatabaseSet databases = new(parts, Path.Combine(folder, "nobody.sock")))
        {
            DatabaseDefinition definition = new("orders", "postgresql", "", "", "");
            await ServeAsync(databases, definition, new FakeDatabase { Decisions = decisions });
            await ServeAsync(databases, definition with { Name = "stock" }, stock);
            await test(databases, parts, stock);
        }

        Directory.Delete(folder, recursive: true);
    }

    /// <summary>A sweep deletes nothing if the worker learns a database's identity during it.</summary>
    private static Task<DatabaseServer> ServeAsync(DatabaseSet set, DatabaseDefinition definition, FakeDatabase fake) =>
        set.ServeAsync(definition, fake, 1, fake.Identity);

    private sealed class Decisions : IDecisions
    {
        public int Sweeps { get; private set; }

        public ulong Number { get; set; } = 1;

        public bool IsDown { get; set; }

        public Task<ulong> IdAsync(string name, CancellationToken cancel) =>
            IsDown ? throw new IOException("It is down.") : Task.FromResult(Number);

        public Task<bool> CommitsAsync(Guid action, CancellationToken cancel) => Task.FromResult(false);

        public Task<string?> ClockAsync(CancellationToken cancel) => Task.FromResult<string?>("now");

        public Task<int> SweepAsync(
            ulong log, string before, IEnumerable<Guid> prepared, CancellationToken cancel) =>
            Task.FromResult(++Sweeps);
    }
}
