using Ccr.Artemis.Groups.Doors;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>Behind a door, a checkpoint must not wait for the program, which may wait for that checkpoint.</summary>
[Trait("Category", "Long")]
public sealed class InFlightTests
{
    /// <summary>Each response needs a checkpoint. The kinds are those of groups/in_flight.py.</summary>
    [Theory]
    [InlineData("full large_buffers medium_buffers half_closed closed")]
    [InlineData("unaccepted full_backlog unix_unaccepted")]
    [InlineData("removed_directory ended_thread")]
    public async Task It_blocks_no_checkpoint_and_survives_kills(string kinds)
    {
        await using Doored doored = new() { Script = "in_flight.py" };
        await doored.StartAsync();
        await AskEachAsync("hold");
        await AskEachAsync("look"); // the checkpoints have not harmed it
        await AskEachAsync("hold");
        for (int kill = 0; kill < 2; kill++)
        {
            await doored.KillAsync();
            await doored.RestartAsync();
            Assert.True(await doored.CcrctlAsync("checkpoint", "p") == 0, doored.Said);
        }

        await AskEachAsync("look");

        async Task AskEachAsync(string verb)
        {
            foreach (string kind in kinds.Split(' '))
            {
                Assert.Equal("done", await doored.AskAsync($"{verb} {kind}"));
            }
        }
    }

    [Fact]
    public async Task A_download_through_a_proxy_survives_kills_while_others_are_served()
    {
        const int Lines = 5_000_000;
        await using Doored doored = new() { Script = "in_flight.py" };
        await doored.StartAsync();
        using StreamReader download = new(await doored.CallAsync($"download {Lines}"));
        for (int line = 0; line < Lines; line++)
        {
            if (line % (Lines / 3) == 1_000)
            {
                Assert.Equal("done", await doored.AskAsync("hold ended_thread"));
                await doored.KillAsync();
                await doored.RestartAsync();
            }

            Assert.Equal($"{line:D7}", await download.ReadLineAsync());
        }

        Assert.Null(await download.ReadLineAsync());
    }
}
