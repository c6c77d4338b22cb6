using System.Globalization;
using System.Text.Json.Nodes;
using Ccr.Resources.Xa;

namespace Ccr.Released.Tests;

/// <summary>
/// Release 44657c39 wrote two rows of ccr_deciders. The first has the decider's number, and the second its recovery
/// fork. The stand-in for SQL Server gave "sql1" as its name, and "1" as the database's.
/// </summary>
public sealed class StoredForkTests
{
    private const string Stored = "6f9619ff-8b86-d011-b42d-00c04fc964ff";
    private const string Later = "0e984725-c51c-4bf4-9960-e1c80e27aba0";

    private static readonly JsonNode Rows = JsonNode.Parse(
        File.ReadAllText(Path.Combine(AppContext.BaseDirectory, ServerArchive.Seventh, "deciders.json")))!;

    [Fact]
    public void The_number_of_the_decider_leads_to_the_row_of_its_fork()
    {
        ulong number = ulong.Parse($"{Rows[0]!["id"]}", NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

        Assert.Equal($"{Rows[1]!["id"]}", $"{RecoveryFork.KeyOf(number):x16}");
    }

    [Theory]
    [InlineData(Stored, "sql1/1", true, true)]
    [InlineData(Stored, "sql1/1", false, true)] // another address of the same server
    [InlineData(Stored, "renamed/1", true, true)]
    [InlineData(Stored, "clone/1", false, false)] // a copy of the files
    [InlineData(Later, "sql1/1", true, false)] // a restore
    public void Only_the_original_database_continues_the_stored_fork(
        string fork, string place, bool hasSameAddress, bool continues)
    {
        RecoveryFork stored = new($"{Rows[1]!["origin"]}");

        Assert.Equal(continues, RecoveryFork.Of(fork, place).Continues(stored, hasSameAddress));
    }
}
