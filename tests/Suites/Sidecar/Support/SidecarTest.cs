using Ccr.Databases.Testing;

namespace Ccr.Sidecar.Tests;

/// <summary>A test with a running sidecar that has the databases "orders" and "stock".</summary>
public abstract class SidecarTest(Servers servers) : IClassFixture<Servers>, IAsyncLifetime
{
    protected Servers Servers => servers;

    protected SidecarProcess Shop { get; private set; } = null!;

    /// <summary>A prefix for the rows of this test.</summary>
    protected string Id { get; } = Guid.NewGuid().ToString("N")[..12];

    public virtual async Task InitializeAsync() => Shop = await servers.ShopAsync();

    public virtual Task DisposeAsync() => Task.CompletedTask;

    /// <summary>The committed rows of the ledger that begin with the prefix, in order.</summary>
    protected async Task<string[]> IdsAsync(string database, string prefix = "") =>
        (await servers.ServerOf(database).ScalarAsync(
            $"SELECT string_agg(id, ',' ORDER BY id) FROM ledger WHERE starts_with(id, '{prefix}')", database))
        .Split(',', StringSplitOptions.RemoveEmptyEntries);
}
