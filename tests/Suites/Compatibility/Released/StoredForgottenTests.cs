using Ccr.Released.Tests;

namespace Ccr.Compatibility.Tests.Released;

/// <summary>
/// A node of release 045b0823 has committed tokyo:1.1, which changes the file "balance" from "old" to "new". Its file
/// Server was killed with the prepared branch. An operator has declared it gone, and has forgotten the damage.
/// </summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz")]
public sealed class StoredForgottenTests
{
    [Theory]
    [InlineData("--commit", "new")]
    [InlineData("--rollback", "old")]
    public async Task The_branch_of_the_returning_server_waits_for_an_operator(string decision, string balance)
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("forgotten", ServerArchive.Eighth);

        await machine.StartNodeAsync("tokyo");

        await machine.ListsAsync("tokyo", "tokyo:1.1 committed, hazard");
        Assert.Contains(
            "ccrctl resolve tokyo:1.1", (await machine.AskAsync("tokyo", "list", "--json")).Output,
            StringComparison.Ordinal);
        Assert.Equal("old", await machine.ReadAsync("tokyo/files/balance"));

        Assert.Equal(0, (await machine.AskAsync("tokyo", "resolve", "1.1", decision, "--yes", "--i-know")).Code);

        // This waits for the branch's lock.
        await machine.AssertExitsAsync(
            0, machine.Start("ccrctl", "--data", "tokyo", "run", $"tokyo.files:balance expect {balance}"));
        await machine.ListsAsync("tokyo");
    }
}
