using System.Text;
using Ccr.Messaging;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.LibraryWorker.Brokers;

/// <summary>What a handler gets from any broker.</summary>
public sealed record TestMessage(
    string Id, ReadOnlyMemory<byte> Body, string Destination, IReadOnlyDictionary<string, string> Headers);

/// <summary>The options that each broker's consumer has.</summary>
public sealed record ConsumerSettings(int Concurrency = 1, int AttemptsMax = 5, CcrRunOptions? RunOptions = null);

/// <summary>A queue of any broker, with Ccr's sender and consumer for it. The contract tests use only this.</summary>
/// <param name="Broker">The broker's address.</param>
/// <param name="Destination">The destination of its messages.</param>
public abstract record TestQueue(Uri Broker, string Destination)
{
    /// <summary>The queue's name in the log and in the health report.</summary>
    public abstract string Name { get; }

    public abstract string ErrorQueue { get; }

    /// <summary>The same queue behind a proxy.</summary>
    public TestQueue Through(int port) => this with { Broker = new UriBuilder(Broker) { Port = port }.Uri };

    /// <summary>Creates the queue, or prepares an existing one for a consumer with this concurrency.</summary>
    public abstract Task ProvideAsync(int concurrency = 1);

    public abstract Task DeleteAsync();

    /// <summary>The messages that a new consumer would get.</summary>
    public abstract Task<long> CountAsync();

    /// <summary>The body and the reason of each parked message.</summary>
    public abstract Task<List<(string Body, string? Reason)>> ParkedAsync();

    public abstract Task<int> RequeueAsync();

    public abstract IMessageSender CreateSender();

    public abstract TestConsumer CreateConsumer(
        CcrRuntime ccr, ConsumerSettings settings, Func<TestMessage, CancellationToken, Task> handle);

    /// <summary>Registers a hosted consumer, whose handler calls the service <see cref="TestHandler"/>.</summary>
    public abstract void AddConsumer(IServiceCollection services, ConsumerSettings settings);

    /// <summary>Sends the messages one by one, because a batch has no order.</summary>
    public async Task<List<RejectedMessage>> SendAsync(params OutboxMessage[] messages)
    {
        IMessageSender sender = CreateSender();
        await using IAsyncDisposable owner = (IAsyncDisposable)sender;
        List<RejectedMessage> rejected = [];
        foreach (OutboxMessage message in messages)
        {
            rejected.AddRange(await sender.SendAsync([message], CancellationToken.None));
        }

        return rejected;
    }

    /// <summary>Stores a message for each ID, also for a repeated one. Its body is its ID.</summary>
    public async Task PublishAsync(params string[] ids)
    {
        OutboxMessage[] messages =
            [.. ids.Select(id => new OutboxMessage(NextDestination(), Encoding.UTF8.GetBytes(id)) { Id = id })];
        if (await SendAsync(messages) is [RejectedMessage first, ..])
        {
            throw new IOException(first.Reason);
        }
    }

    /// <summary>A destination at which the broker drops no duplicate.</summary>
    protected virtual string NextDestination() => Destination;
}

/// <summary>The handler of a hosted consumer.</summary>
public delegate Task TestHandler(TestMessage message);
