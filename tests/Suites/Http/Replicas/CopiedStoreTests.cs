using Microsoft.AspNetCore.Builder;

namespace Ccr.Http.Tests;

/// <summary>The service's store has a slot that was copied from the store of a production that keeps running.</summary>
[Trait("Category", "Integration")]
public sealed class CopiedStoreTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    /// <summary>The row gets the origin of the copy, so that it is announced as by an earlier release.</summary>
    [Fact]
    public async Task The_original_rejects_a_caller_that_has_its_address_from_the_copy()
    {
        string production = await NewDatabaseAsync();
        await StartServiceAsync(settings: SettingsOf("depot", production));
        await StartServiceAsync(settings: SettingsOf("depot", production));
        WebApplication staging = await StartServiceAsync();
        Uri address = new(staging.Urls.First());
        WebApplication caller = await StartCallerAsync(address);
        await SellAsync(caller, address);
        string row = await Wait.UntilAsync(
            () => AskAsync(
                production,
                "SELECT coalesce(max(to_json(one)::text), '') FROM ccr.slots one "
                + "WHERE node = 'depot-r2' AND state LIKE 'address=%'"),
            found => found.Length > 0);

        await AskAsync(
            Depot,
            "INSERT INTO ccr.slots SELECT * FROM jsonb_populate_record(NULL::ccr.slots, "
            + $"'{row}'::jsonb || jsonb_build_object('origin', (SELECT origin FROM ccr.slots))) RETURNING node");

        await Until.TrueAsync(
            () => Log.Messages.Any(line => line.Contains("from another log store", StringComparison.Ordinal)),
            "production rejects the link");
        for (int sale = 0; sale < 8; sale++)
        {
            await SellAsync(caller, address);
        }

        Assert.Equal("0", await AskAsync(production, "SELECT count(*) FROM t"));
    }
}
