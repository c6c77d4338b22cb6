using System.Text;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Runtime.Tests;

/// <summary>What ICcrRunner, ICcrOutbox and ICcrInbox promise. The runtime and FakeCcr both keep it.</summary>
public abstract class RunnerContract
{
    private static readonly CcrRunOptions Short = new() { Timeout = TimeSpan.FromMilliseconds(200) };

    private int _runs;

    protected abstract ICcrRunner Ccr { get; }

    protected abstract ICcrOutbox Outbox { get; }

    protected abstract ICcrInbox Inbox { get; }

    [Fact]
    public async Task Only_the_attempt_that_commits_sends_and_calls_back()
    {
        List<int> callbacks = [];

        await Ccr.RunAsync(async _ =>
        {
            int run = ++_runs;
            await SendAsync($"run {run}");
            Ccr.AfterCommit(() => callbacks.Add(run));
            await (run < 3 ? Task.FromException(Conflict()) : Task.CompletedTask);
        });
        await Assert.ThrowsAsync<FormatException>(() => Ccr.RunAsync(_ => SendAndThrowAsync("thrown")));
        await Ccr.RunAsync(_ => SendAsync("declined"), commitIf: _ => false);

        Assert.Equal([3], callbacks);
        Assert.Equal(["run 3"], await SentAsync());
    }

    [Theory]
    [InlineData(2, 60_000, 3)]
    [InlineData(20, 0, 1)]
    public async Task The_options_limit_the_retries(int retries, int retryTimeoutMs, int runs)
    {
        CcrRunOptions options =
            new() { RetriesMax = retries, RetryTimeout = TimeSpan.FromMilliseconds(retryTimeoutMs) };

        await Assert.ThrowsAsync<CcrRefusedException>(
            () => Ccr.RunAsync(_ => Task.FromException(Conflict(++_runs)), options));

        Assert.Equal(runs, _runs);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_timeout_cancels_the_token_and_rolls_back_without_a_retry(bool catches)
    {
        await Ccr.RunAsync(_ => SendAsync("early"));

        Exception error = await Assert.ThrowsAsync<TransactionAbortedException>(() => Ccr.RunAsync(
            async cancel =>
            {
                _runs++;
                await SendAsync("late");
                Task wait = new TaskCompletionSource().Task.WaitAsync(TimeSpan.FromSeconds(30), cancel);
                await (catches ? Task.WhenAny(wait) : wait);
            },
            Short));

        Assert.IsType<TimeoutException>(error.InnerException);
        Assert.Equal(1, _runs);
        Assert.Equal(["early"], await SentAsync());
    }

    [Fact]
    public async Task A_cancelled_call_commits_nothing()
    {
        using CancellationTokenSource caller = new();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Ccr.RunAsync(
            async cancel =>
            {
                await SendAsync("cancelled");
                await caller.CancelAsync();
                Assert.True(cancel.IsCancellationRequested);
            },
            caller.Token));

        Assert.Empty(await SentAsync());
    }

    [Theory]
    [InlineData(IsolationLevel.Unspecified, IsolationLevel.Serializable, false)]
    [InlineData(IsolationLevel.RepeatableRead, IsolationLevel.Serializable, false)]
    [InlineData(IsolationLevel.Unspecified, IsolationLevel.ReadCommitted, true)]
    [InlineData(IsolationLevel.Serializable, IsolationLevel.RepeatableRead, true)]
    public async Task An_inner_call_may_not_ask_for_a_stricter_level(
        IsolationLevel outer, IsolationLevel inner, bool runs)
    {
        Exception? error = await Ccr.RunAsync(
            cancel => Record.ExceptionAsync(
                () => Ccr.RunAsync(_ => SendAsync("inner"), new() { IsolationLevel = inner }, cancel)).AsTask(),
            new CcrRunOptions { IsolationLevel = outer });

        Assert.Equal(runs ? null : typeof(InvalidOperationException), error?.GetType());
        Assert.Equal(runs ? ["inner"] : [], await SentAsync());
    }

    [Fact]
    public async Task The_commit_waits_for_an_inner_call_that_is_not_awaited()
    {
        TaskCompletionSource go = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task inner = Task.CompletedTask;
        await Ccr.RunAsync(_ => SendAsync("first")); // the next call has nothing to wait for before its work

        Task outer = Ccr.RunAsync(cancel =>
        {
            inner = Ccr.RunAsync(
                async _ =>
                {
                    await go.Task;
                    await SendAsync("inner");
                },
                cancel);
            return Task.CompletedTask;
        });
        go.SetResult();

        await outer;
        await inner;
        Assert.Equal(["first", "inner"], await SentAsync());
    }

    [Fact]
    public async Task A_failed_inner_call_prevents_the_commit_and_a_failed_savepoint_does_not()
    {
        await Assert.ThrowsAsync<TransactionAbortedException>(() => Ccr.RunAsync(
            cancel => Record.ExceptionAsync(() => Ccr.RunAsync(_ => SendAndThrowAsync("inner"), cancel)).AsTask()));
        await Ccr.RunAsync(async cancel =>
        {
            await Assert.ThrowsAsync<FormatException>(
                () => Ccr.RunInSavepointAsync(_ => SendAndThrowAsync("part"), cancel));
            await SendAsync("rest");
        });

        Assert.Equal(["rest"], await SentAsync());
    }

    [Fact]
    public async Task Work_under_Suppress_is_outside_the_transaction()
    {
        await Assert.ThrowsAsync<FormatException>(() => Ccr.RunAsync(async cancel =>
        {
            using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
            {
                await Assert.ThrowsAsync<InvalidOperationException>(() => SendAsync("outside"));
                await Ccr.RunAsync(_ => SendAsync("audit"), cancel);
            }

            await SendAndThrowAsync("order");
        }));

        Assert.Equal(["audit"], await SentAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_concurrent_duplicate_waits_for_the_first_and_runs_only_after_its_rollback(bool commits)
    {
        TaskCompletionSource added = new(), release = new(), asked = new();
        Task first = Ccr.RunAsync(
            async cancel =>
            {
                await Inbox.TryAddAsync("billing", "1", cancel);
                added.SetResult();
                await release.Task;
                return commits;
            },
            commitIf: wanted => wanted);
        await added.Task;

        Task second = Ccr.RunAsync(async cancel =>
        {
            ValueTask<bool> isNew = Inbox.TryAddAsync("billing", "1", cancel);
            asked.TrySetResult();
            _runs += await isNew ? 1 : 0;
        });
        await asked.Task;
        int early = _runs;
        release.SetResult();
        await Task.WhenAll(first, second);

        Assert.Equal((0, commits ? 0 : 1), (early, _runs));
    }

    [Fact]
    public async Task Transactions_that_wait_for_each_other_in_the_inbox_both_commit()
    {
        TaskCompletionSource[] added = [new(), new()];

        int[] news = await Task.WhenAll(RunAsync(0), RunAsync(1));

        Assert.Equal([0, 2], news.Order());

        Task<int> RunAsync(int own) => Ccr.RunAsync(async cancel =>
        {
            bool first = await Inbox.TryAddAsync("billing", $"{own}", cancel);
            added[own].TrySetResult();
            await added[1 - own].Task;
            return (first ? 1 : 0) + (await Inbox.TryAddAsync("billing", $"{1 - own}", cancel) ? 1 : 0);
        });
    }

    [Fact]
    public async Task Messages_need_a_transaction_and_valid_names()
    {
        await Assert.ThrowsAsync<InvalidOperationException>(() => SendAsync("outside"));
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await Inbox.TryAddAsync("billing", "1"));
        await Ccr.RunAsync(async cancel =>
        {
            await Assert.ThrowsAsync<ArgumentException>(async () => await Outbox.SendAsync("", default, null, cancel));
            await Assert.ThrowsAsync<ArgumentException>(async () => await Inbox.TryAddAsync("billing", "", cancel));
            await SendAsync("valid");
        });

        Assert.Equal(["valid"], await SentAsync());
    }

    /// <summary>The bodies of all committed messages.</summary>
    protected abstract Task<string[]> SentAsync();

    private static CcrRefusedException Conflict(int run = 0) => new(new Refusal(RefusalCode.Deadlock, $"Run {run}."));

    private async Task<string> SendAsync(string body) =>
        await Outbox.SendAsync("shipping", Encoding.UTF8.GetBytes(body));

    private async Task SendAndThrowAsync(string body) => throw new FormatException(await SendAsync(body));
}

public sealed class FakeRunnerTests : RunnerContract
{
    private readonly FakeCcr _ccr = new();

    protected override ICcrRunner Ccr => _ccr;

    protected override ICcrOutbox Outbox => _ccr;

    protected override ICcrInbox Inbox => _ccr;

    protected override Task<string[]> SentAsync() =>
        Task.FromResult<string[]>([.. _ccr.Messages.Select(one => Encoding.UTF8.GetString(one.Body.Span))]);
}

[Collection(nameof(Servers))]
[Trait("Category", "Integration")]
public sealed class RealRunnerTests(Servers servers, ITestOutputHelper output)
    : RunnerContract, IAsyncLifetime
{
    private readonly Shop _shop = new(servers, output);
    private CcrRuntime _ccr = null!;

    protected override ICcrRunner Ccr => _ccr;

    protected override ICcrOutbox Outbox => _ccr.Outbox;

    protected override ICcrInbox Inbox => _ccr.Inbox;

    public async ValueTask InitializeAsync() => _ccr = await _shop.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _ccr.DisposeAsync();
        _shop.Dispose();
    }

    protected override Task<string[]> SentAsync() => _shop.SentAsync();

    private sealed class Shop(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
    {
        private Db _orders = null!;

        public async Task<CcrRuntime> StartAsync() =>
            await StartAloneAsync(Broker, _orders = await DatabaseAsync("orders"));

        public async Task<string[]> SentAsync()
        {
            await HasRowsAsync(_orders, "outbox", 0);
            return [.. Broker.Bodies.Distinct()];
        }
    }
}
