using Ccr.Databases.Testing;

namespace Ccr.Xa.Tests;

/// <summary>The repetitions on other servers really get those servers.</summary>
public sealed class ServerVersionTests
{
    /// <summary>A repetition that fell back to the distribution's server would pass, and prove nothing.</summary>
    [Fact]
    public async Task The_tests_get_the_PostgreSQL_that_their_run_names()
    {
        string? named = CondaServers.AreUsed ? "18" : Environment.GetEnvironmentVariable("CCR_TEST_POSTGRESQL");

        ProcessResult version = await TestProcess.RunAsync(PostgreSqlPrograms.Find("postgres"), "--version");

        Assert.Matches($@"\(PostgreSQL\) {named ?? "[0-9]+"}\b", version.Output);
    }
}
