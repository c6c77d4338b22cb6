using Ccr.EfCore.Tests.Generated;

namespace Ccr.EfCore.Tests;

/// <summary>
/// A program behaves in RunAsync as in EF Core's own transaction. The Databases suite covers MariaDB.
/// </summary>
[Collection("PostgreSQL")]
public sealed class GeneratedProgramTests(Server server)
{
    [Fact]
    [Trait("Category", "Integration")]
    public Task Generated_programs_behave_as_in_their_own_transaction() => CompareAsync(firstSeed: 0, count: 25);

    [Fact]
    [Trait("Category", "Long")]
    public Task More_generated_programs_behave_as_in_their_own_transaction() => CompareAsync(firstSeed: 25, count: 400);

    private async Task CompareAsync(int firstSeed, int count)
    {
        await using Shop shop = new(server, usesCcr: true) { Names = ["library"] };
        await shop.StartAsync();
        await new Comparison(
            shop.Ccr,
            options => options.UseNpgsql(shop.At("library"), one => one.EnableRetryOnFailure(2, TimeSpan.Zero, null)),
            identity: "serial", conflict: "DO 'BEGIN RAISE serialization_failure; END'").RunAsync(firstSeed, count);
    }
}
