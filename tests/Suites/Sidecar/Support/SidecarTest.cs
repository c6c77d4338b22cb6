using Ccr.Databases.Testing;

namespace Ccr.Sidecar.Tests;

/// <summary>A test with a running sidecar that has the databases "orders" and "stock".</summary>
public abstract class SidecarTest(Servers servers) : IClassFixture<Servers>, IAsyncLifetime
{
    protected Servers Servers => servers;

    protected SidecarProcess Shop { get; private set; } = null!;

    /// <summary>A prefix for the rows of this test.</summary>
    protected string Id { get; } = Guid.NewGuid().ToString("N")[..12];

    public virtual async ValueTask InitializeAsync() => Shop = await servers.ShopAsync();

    public virtual ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <inheritdoc cref="Servers.IdsAsync"/>
    protected Task<string[]> IdsAsync(string database, string prefix = "") => servers.IdsAsync(database, prefix);
}
