using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests;

/// <summary>A service's branch can commit as soon as the service has voted, unless its caller is paused too.</summary>
[Trait("Category", "Integration")]
public sealed class SubordinateSnapshotTests(Servers servers, ITestOutputHelper output) : StoreTest(servers, output)
{
    [Theory]
    [InlineData("has not voted", true)]
    [InlineData("caller elsewhere", false)]
    [InlineData("caller undecided", true)]
    [InlineData("caller decided", false)]
    public async Task A_prepared_branch_prevents_a_snapshot_only_if_it_can_commit(string state, bool isTaken)
    {
        Db orders = await DatabaseAsync("orders");
        Owner caller = await ClaimAsync(StoreIn(orders)), service = await ClaimAsync(StoreIn(orders));
        BranchId branch = new(AeTitle.Of(caller.Log.Self.Node), Suffix.OfInteger(1));
        string name = new XaName(caller.Action(1), branch, service.Log.Self).ToGid();
        await orders.AskAsync($"BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION '{name}'");
        if (state != "has not voted")
        {
            ManagerIdentity superior =
                state == "caller elsewhere" ? caller.Log.Self with { Log = new LogIdentity(7) } : caller.Log.Self;
            service.Log.Append(new LogReady(caller.Action(1), branch, superior, "", [], []));
            service.Log.Force();
        }

        caller.Commit(state == "caller decided" ? 1UL : 2UL);
        DatabaseCatalog catalog = OptionsOf(orders).Catalog;
        await using SnapshotQueue queue = new(new SnapshotSetup(
            catalog.Options.Kinds, catalog.Time, () => catalog.Configured,
            (database, cancel) => catalog.Drivers.ConnectAsync(database, "reader", null, cancel)));

        Exception? error = await Record.ExceptionAsync(
            () => queue.TakeAsync(new(catalog.Configured), CancellationToken.None));

        await orders.AskAsync($"ROLLBACK PREPARED '{name}'");
        Assert.True(isTaken ? error is null : error is CcrRefusedException && error.Message.Contains(name), $"{error}");
    }
}
