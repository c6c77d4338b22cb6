using Ccr.Ccrctl.Store;
using Ccr.Resources.Databases;

namespace Ccr.Released.Tests;

/// <summary>A replica of release 3ea278a1 with a SQLite database was killed after its commit record.</summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredSlotStateTests
{
    [Theory]
    [InlineData(StoredServer.PostgreSql)]
    [InlineData(StoredServer.MariaDb)]
    [InlineData(StoredServer.MySql)]
    public async Task The_slot_names_its_direct_and_one_phase_databases_and_is_taken_over(string engine)
    {
        await using StoredServer server = await StoredServer.StartAsync(ServerArchive.OnVolume(engine));
        await using (ReadOnlyDatabase store =
            await ReadOnlyDatabase.ConnectAsync("The store", server.TextOf("orders"), engine, default))
        {
            SlotRow slot = (await StoreReader.SlotsAsync(store, null, default)).Select(one => one.Row)
                .Single(one => one.Node == "kiosk-r1");
            Assert.Equal("cart", Assert.Single(OnePhaseNames.Of(slot)!));
            Assert.Equal(["orders", "stock"], DirectDatabases.Of(slot));
        }

        await server.RecoverAsync(2, ccr => server.Configure(ccr, "kiosk", "orders", "stock")
            .UseLogInDatabase("orders").AddSqlite("cart", $"Data Source={server.PathOf("cart.db")};Pooling=false"));

        await server.AssertDecidedAsync("kiosk", "orders", "stock");
    }
}
