using Ccr.Platforms.Support;

namespace Ccr.Platforms;

/// <summary>Fault tests of the suite Runtime, in a program that is trimmed together with Ccr and the drivers.</summary>
[Needs("postgres mariadbd")]
[Trait("Category", "Long")]
public sealed class TrimmedTests(TrimmedProgram program) : IClassFixture<TrimmedProgram>
{
    [Theory]
    [InlineData("standby")]
    [InlineData("faults")]
    public async Task A_fault_of_a_commit_splits_no_transaction(string tests)
    {
        string printed = await program.RunAsync(tests);

        Assert.Matches(@"\n[1-9]\d* passed$", printed);
        Assert.DoesNotContain("Update Ccr", printed);
    }

    [Fact]
    public async Task A_start_prints_no_warning()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(server);
        await using MariaDbInstance maria = await MariaDbInstance.StartNewAsync();

        Assert.Equal(
            "started", await program.RunAsync($"start '{server.ConnectionString()}' '{maria.ConnectionString()}'"));
    }
}
