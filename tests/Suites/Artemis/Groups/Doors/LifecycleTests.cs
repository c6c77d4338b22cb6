using System.Globalization;
using Ccr.Artemis.Processes.Support;
using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>up, stop, status and signals on one machine.</summary>
[Trait("Category", "Integration")]
public sealed class LifecycleTests
{
    /// <summary>A restart cannot take back what went into a pipe, so a program that ran on would repeat it.</summary>
    [Fact]
    public async Task A_stopped_program_does_nothing_after_its_final_checkpoint()
    {
        await using Doored group = new();
        group.Run("--", "perl", "-e", """$| = 1; for (1 .. 1e9) { print "$_\n"; select undef, undef, undef, 0.002 }""");
        await group.UntilAsync(() => Numbers().Length > 0, "it counts");

        Assert.Equal(0, await group.CcrctlAsync("stop", "p"));
        Assert.Equal(0, await group.Serving);
        Assert.Equal("The program was stopped.", GroupStatus.Read(group.Group, DateTimeOffset.UtcNow).Why);
        int before = Numbers().Length;
        await group.RestartAsync();
        await group.UntilAsync(() => Numbers().Length > before, "it counts on");

        int[] numbers = Numbers();
        Assert.Equal(Enumerable.Range(1, numbers.Length), numbers);

        int[] Numbers() =>
        [
            .. group.Said.Split('\n').Where(line => line is [>= '0' and <= '9', ..])
                .Select(line => int.Parse(line, CultureInfo.InvariantCulture)),
        ];
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task While_checkpoints_fail_the_reason_is_shown_and_a_stop_leaves_the_program_running()
    {
        await using Doored group = new();
        group.Run("--every", "200ms", "--space-limit", "16KiB", "--", "perl", "-e", """
            $| = 1; $SIG{$_} = sub { print "got @_\n" } for qw(USR1 USR2 HUP); print "ready\n"; sleep 1 while 1
            """);
        await group.UntilAsync(
            () => group.Said.Contains("ready", StringComparison.Ordinal)
                && GroupStatus.Read(group.Group, DateTimeOffset.UtcNow).Has(StatusProblem.Checkpoints),
            "checkpoints fail");

        Assert.Equal(1, await group.CcrctlAsync("status", "--json"));
        Assert.Equal(0, await group.CcrctlAsync("list"));
        Assert.Equal(1, await group.CcrctlAsync("stop", "p"));

        Assert.Contains("\"kind\": \"checkpoints-failing\"", group.Said, StringComparison.Ordinal);
        Assert.Matches("p: not protected since .*--space-limit", group.Said);
        Assert.Matches("keeps running here.*--space-limit", group.Said);
        foreach ((int signal, string name) in new[] { (10, "USR1"), (12, "USR2"), (1, "HUP") })
        {
            _ = Signals.Send(group.Group.Server!.Value, signal);
            await group.UntilAsync(() => group.Said.Contains($"got {name}", StringComparison.Ordinal), name);
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Up_resumes_after_a_crash_without_a_reset_and_after_SIGTERM_without_a_loss()
    {
        await using Doored group = new();
        string[] words =
            ["--door", $"127.0.0.1:{group.Port}=8080", "--", "/usr/bin/python3", Customers.InShop("app.py"), "8080"];
        group.Up(words);
        using Customers customers = new([], "127.0.0.1", group.Port, 1);
        try
        {
            await RespondsAsync();
            int resets = customers.Unknown.Length;
            _ = Signals.Send(group.Group.Member!.Value, Signals.Kill);
            await RespondsAsync();
            Assert.Equal(resets, customers.Unknown.Length);

            _ = Signals.Send(group.Group.Server!.Value, Signals.Terminate);
            Assert.Equal(0, await group.Serving.WaitAsync(Doored.Patience));
            group.Up([.. words, "--new-option"]);
            await RespondsAsync();
            Assert.Contains("The command has changed", group.Said, StringComparison.Ordinal);
            Assert.Empty(await customers.SettleAsync(CancellationToken.None));
        }
        finally
        {
            _ = group.Group.Server is { } server ? Signals.Send(server, Signals.Kill) : 0;
        }

        Task RespondsAsync()
        {
            int goal = customers.Answered + 5;
            return group.UntilAsync(() => customers.Answered >= goal, "it responds");
        }
    }
}
