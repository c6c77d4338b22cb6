using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Released.Tests;

namespace Ccr.Compatibility.Tests.Released;

/// <summary>The journals of file Servers of release 045b0823. Each file had the content "old", or a pattern.</summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz")]
public sealed class StoredJournalsTests
{
    /// <summary>
    /// tokyo has committed four transactions whose branches osaka has prepared: an append, a write of a range, an image
    /// in a file of its own, and two files, between which the Server was killed. A fifth is prepared at both nodes, and
    /// has no decision. tokyo's Server has committed tokyo:1.6 in one phase, but its manager was killed before it knew.
    /// </summary>
    [Fact]
    public async Task Each_branch_ends_as_it_was_decided()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("journals", ServerArchive.Eighth);
        string Read(string name) => File.ReadAllText(machine.PathOf(name));
        Assert.Equal(("new", "old"), (Read("osaka/files/first"), Read("osaka/files/second")));

        await machine.StartNodeAsync("osaka");

        await machine.ListsAsync("osaka", [.. Enumerable.Range(1, 5).Select(number => $"tokyo:1.{number} in doubt")]);
        Assert.Equal("old", await machine.ReadAsync("osaka/files/large"));

        await machine.StartNodeAsync("tokyo");

        await machine.ListsAsync("osaka");
        await machine.ListsAsync("tokyo");
        Assert.Equal(("new", "old+new"), (Read("osaka/files/first"), Read("osaka/files/second")));
        Assert.Equal(new string('a', 700) + new string('b', 100), Read("osaka/files/appended"));
        Assert.Equal(new string('.', 1_000) + new string('x', 600) + new string('.', 2_496), Read("osaka/files/range"));
        Assert.Equal(new string('L', 100_000), Read("osaka/files/large"));
        await using CcrClient client = await CcrClient.ConnectAsync(machine.PathOf("tokyo/manager.sock"));
        Assert.True(AtomicActionId.TryParse("tokyo:1.6", out AtomicActionId? alone));
        Assert.Equal(Outcome.Committed, (await client.AskOutcomeAsync(alone)).Outcome);

        // These need the locks of the undecided transaction and of the one in one phase.
        await machine.AssertExitsAsync(0, machine.Start(
            "ccrctl", "--data", "tokyo", "run", "tokyo.files:undecided expect old", "osaka.files:undecided expect old",
            "tokyo.files:alone expect old+new"));
    }

    /// <summary>
    /// tokyo has committed tokyo:1.1 and tokyo:1.4. Between their images, osaka's journal has lost two records. The
    /// Server has salvaged it while its manager was down, and could keep only the later image prepared.
    /// </summary>
    [Fact]
    public async Task A_branch_that_the_salvage_has_lost_is_a_hazard()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("salvaged", ServerArchive.Eighth);
        string Read(string name) => File.ReadAllText(machine.PathOf($"osaka/files/{name}"));

        await machine.StartNodeAsync("osaka");
        await machine.StartNodeAsync("tokyo");

        await machine.ListsAsync("osaka", "tokyo:1.1 committed, hazard");
        await machine.ListsAsync("tokyo", "tokyo:1.1 committed, hazard");
        Assert.Equal(("old", "new"), (Read("lost"), Read("saved")));
        Assert.Single(Directory.GetFiles(machine.PathOf("osaka/files-state"), "kept-*"));
    }
}
