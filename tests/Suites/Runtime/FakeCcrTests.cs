using System.Transactions;
using Ccr.Client;
using static Ccr.FakeCcrOutcome;

namespace Ccr.Runtime.Tests;

/// <summary>The fake follows the rules of the real RunAsync, outbox and inbox.</summary>
public sealed class FakeCcrTests
{
    private readonly FakeCcr _ccr = new();
    private int _runs, _callbacks;

    [Fact]
    public async Task A_forced_retry_runs_the_work_again_and_sends_once()
    {
        _ccr.ForceRetry(2);

        Assert.True(await _ccr.RunAsync(HandleAsync));

        Assert.Equal([Retried, Retried, Committed], _ccr.Outcomes);
        Assert.Equal((3, 1, "shipping"), (_runs, _callbacks, Assert.Single(_ccr.Messages).Destination));
        Assert.False(await _ccr.RunAsync(HandleAsync));
    }

    [Fact]
    public async Task An_error_or_a_declined_result_sends_nothing_and_forgets_the_received_message()
    {
        await Assert.ThrowsAsync<FormatException>(
            () => _ccr.RunAsync(async cancel => _ = await HandleAsync(cancel) ? throw new FormatException() : 0));
        Assert.True(await _ccr.RunAsync(HandleAsync, commitIf: _ => false));

        Assert.Equal([RolledBack, RolledBack], _ccr.Outcomes);
        Assert.Equal((2, 0, 0), (_runs, _callbacks, _ccr.Messages.Count));
    }

    [Fact]
    public async Task The_options_limit_the_retries()
    {
        _ccr.ForceRetry(5);
        await Assert.ThrowsAsync<CcrRefusedException>(() => _ccr.RunAsync(HandleAsync, new() { RetriesMax = 1 }));
        await Assert.ThrowsAsync<CcrRefusedException>(
            () => _ccr.RunAsync(HandleAsync, new() { ShouldRetry = (_, _) => false }));
        Assert.Equal([Retried, RolledBack, RolledBack], _ccr.Outcomes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_unknown_outcome_is_never_retried_and_the_inbox_tells_it(bool commits)
    {
        _ccr.ForceUnknownOutcome(commits);
        await Assert.ThrowsAsync<CcrOutcomeUnknownException>(
            () => _ccr.RunAsync(HandleAsync, new() { ShouldRetry = (_, _) => true }));
        Assert.Equal(0, _callbacks);

        Assert.Equal(!commits, await _ccr.RunAsync(HandleAsync));
        Assert.Equal([Unknown, Committed], _ccr.Outcomes);
        Assert.Single(_ccr.Messages);
    }

    [Fact]
    public async Task An_inner_call_joins_and_its_failure_prevents_the_commit()
    {
        TransactionAbortedException aborted = await Assert.ThrowsAsync<TransactionAbortedException>(
            () => _ccr.RunAsync(cancel => _ccr.RunAsync(HandleAsync, commitIf: _ => false, cancel)));
        Assert.Contains("savepoint", aborted.InnerException!.Message);
        await _ccr.RunAsync(cancel => _ccr.RunAsync(HandleAsync, cancel));
        Assert.Equal([RolledBack, Committed], _ccr.Outcomes);
    }

    [Fact]
    public async Task What_Ccr_rejects_is_rejected()
    {
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await _ccr.SendAsync("a", default));
        await _ccr.RunAsync(async cancel =>
        {
            await Assert.ThrowsAsync<ArgumentException>(async () => await _ccr.SendAsync("", default, null, cancel));
            _ccr.AfterCommit(async () => await _ccr.SendAsync("late", default, null, cancel));
        });
        Assert.IsType<InvalidOperationException>(Assert.Single(_ccr.CallbackErrors));
    }

    private async Task<bool> HandleAsync(CancellationToken cancel)
    {
        _runs++;
        if (!await _ccr.TryAddAsync("billing", "order-1", cancel))
        {
            return false;
        }

        await _ccr.SendAsync("shipping", "1"u8.ToArray(), key: "1", cancel);
        _ccr.AfterCommit(() => _callbacks++);
        return true;
    }
}
