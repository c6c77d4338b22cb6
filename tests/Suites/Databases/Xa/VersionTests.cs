using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using MySqlConnector;

namespace Ccr.Xa.Tests;

/// <summary>
/// Versions of MySQL and MariaDB that lose what they have prepared. MariaDB's server says of itself what it is told to.
/// </summary>
[Trait("Servers", "MariaDB")]
[Trait("Category", "Integration")]
public sealed class VersionTests
{
    [Theory]
    [InlineData("8.0.28", "This is MySQL 8.0.28", "Use MySQL 8.0.30 or later")]
    [InlineData("8.0.29-debug", "This is MySQL 8.0.29", "Use MySQL 8.0.30 or later")]
    [InlineData("10.4.34-MariaDB", "This is MariaDB 10.4.34", "Use MariaDB 10.5 or later")]
    public async Task A_version_that_loses_branches_is_refused_with_its_name_and_a_better_one(
        string version, string what, string advice)
    {
        IReadOnlyList<RegistrationFinding> findings = await CheckAsync(version);
        RegistrationFinding refused = Assert.Single(findings, one => one.Blocks);
        Assert.StartsWith(what, refused.Sentence, StringComparison.Ordinal);
        Assert.Contains(advice, refused.Sentence, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("8.0.30")]
    [InlineData("8.4.3-log")]
    [InlineData("10.5.0-MariaDB")]
    public async Task A_later_version_is_taken(string version) =>
        Assert.DoesNotContain(await CheckAsync(version), one => one.Blocks);

    /// <summary>MySQL alone has this right, and shows no prepared branches without it.</summary>
    [Fact]
    public async Task A_user_of_MySQL_needs_the_right_to_see_what_is_prepared()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync("version=8.0.36");
        await server.ExecuteAsync("CREATE USER poor; GRANT PROCESS ON *.* TO poor");
        RegistrationFinding refused = Assert.Single(await CheckAsync(server, "poor"), one => one.Blocks);
        Assert.Contains("GRANT XA_RECOVER_ADMIN ON *.* TO it", refused.Sentence, StringComparison.Ordinal);
    }

    private static async Task<IReadOnlyList<RegistrationFinding>> CheckAsync(string version)
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync($"version={version}");
        return await CheckAsync(server, "root");
    }

    private static async Task<IReadOnlyList<RegistrationFinding>> CheckAsync(MariaDbInstance server, string user)
    {
        await using MySqlConnection one = new(server.ConnectionString("", $"User ID={user}"));
        await one.OpenAsync(CancellationToken.None);
        return await MySqlDialect.Instance.CheckAtRegistrationAsync(one, 10);
    }
}
