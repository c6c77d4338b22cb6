using System.Text;
using Ccr.Client;
using Ccr.Messaging;

namespace Ccr.Runtime.Tests.Messages.Jobs;

/// <summary>The fake follows the rules of local handlers, compensations and delayed messages.</summary>
public sealed class FakeJobTests : IMessageHandler
{
    private readonly FakeCcr _ccr = new();
    private readonly List<string> _handled = [];

    [Fact]
    public async Task A_compensation_is_delivered_unless_its_call_returns_and_commits()
    {
        int runs = 0;
        _ccr.AddHandler("refunds", this).ForceRetry();

        await _ccr.RunAsync(_ => ChargeAsync($"run {++runs}"));
        await _ccr.RunAsync(async cancel =>
        {
            await _ccr.RunInSavepointAsync(_ => ChargeAsync("savepoint"), commitIf: _ => false, cancel);
            await Assert.ThrowsAsync<IOException>(() => _ccr.CallWithCompensationAsync(
                "refunds", "thrown"u8.ToArray(), (_, _) => throw new IOException(), cancel));
        });
        foreach (bool commits in (bool[])[true, false])
        {
            _ccr.ForceUnknownOutcome(commits);
            await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => _ccr.RunAsync(_ => ChargeAsync($"{commits}")));
        }

        Assert.Equal(4, await _ccr.DeliverAsync());
        Assert.Equal(["run 1", "savepoint", "thrown", "False"], _handled);
    }

    [Fact]
    public async Task Handlers_get_their_due_messages_once_and_keep_one_that_fails()
    {
        DateTimeOffset tomorrow = DateTimeOffset.UtcNow.AddDays(1);
        await _ccr.AddHandler("mail", this).RunAsync(async cancel =>
        {
            await _ccr.SendAsync(new OutboxMessage("mail", "later"u8.ToArray()) { NotBefore = tomorrow }, cancel);
            await _ccr.SendAsync("events", "for a broker"u8.ToArray(), key: null, cancel);
            await _ccr.SendAsync("mail", "fails once"u8.ToArray(), key: null, cancel);
        });

        await Assert.ThrowsAsync<InvalidOperationException>(() => _ccr.DeliverAsync());
        Assert.Equal(1, await _ccr.DeliverAsync());
        Assert.Equal(1, await _ccr.DeliverAsync(tomorrow));
        Assert.Equal(["fails once", "fails once", "later"], _handled);
    }

    Task IMessageHandler.HandleAsync(OutboxMessage message, CancellationToken cancellationToken)
    {
        _handled.Add(Broker.TextOf(message));
        return _handled is ["fails once"] ? throw new InvalidOperationException() : Task.CompletedTask;
    }

    private Task<string> ChargeAsync(string name) =>
        _ccr.CallWithCompensationAsync("refunds", Encoding.UTF8.GetBytes(name), (key, _) => Task.FromResult(key));
}
