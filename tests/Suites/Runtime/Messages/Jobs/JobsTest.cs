using System.Collections.Concurrent;
using System.Text;
using Ccr.Messaging;

namespace Ccr.Runtime.Tests.Messages.Jobs;

/// <summary>Replicas of "shop" whose outbox has no broker. Their handlers record what they get.</summary>
public abstract class JobsTest(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    /// <summary>Each call of a handler, also one that is rolled back.</summary>
    protected ConcurrentQueue<OutboxMessage> Calls { get; } = [];

    protected string[] Bodies => [.. Calls.Select(Broker.TextOf)];

    /// <summary>Runs in each handler, after the call is recorded.</summary>
    protected Func<CcrRuntime, OutboxMessage, CancellationToken, Task> Work { get; set; } =
        (_, _, _) => Task.CompletedTask;

    protected static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    protected static Task CommitAsync(CcrRuntime ccr, params OutboxMessage[] messages) => ccr.RunAsync(async cancel =>
    {
        foreach (OutboxMessage message in messages)
        {
            await ccr.Outbox.SendAsync(message, cancel);
        }
    });

    protected static OutboxMessage Message(string body, string? key = null) =>
        new("shipping", Bytes(body)) { Key = key };

    protected static async Task IsEmptyAsync(Db database)
    {
        await HasRowsAsync(database, "outbox_jobs", 0);
        await HasRowsAsync(database, "outbox_calls", 0);
    }

    /// <summary>Inserts the number in the message's body into the first database.</summary>
    protected static async Task InsertBodyAsync(CcrRuntime ccr, OutboxMessage message, CancellationToken cancel) =>
        await ExecuteAsync(await ccr.OpenAsync("orders", cancel), $"INSERT INTO t VALUES ({Broker.TextOf(message)})");

    protected Task HandleAsync(CcrRuntime ccr, OutboxMessage message, CancellationToken cancel)
    {
        Calls.Enqueue(message);
        return Work(ccr, message, cancel);
    }

    protected Task HasAsync(string body) => Until.TrueAsync(() => Bodies.Contains(body), $"{body} is handled", 60_000);

    protected Task<CcrRuntime> StartHandlingAsync(params Db[] databases) =>
        StartHandlingAsync(new MessageHandlerOptions(), databases);

    protected async Task<CcrRuntime> StartHandlingAsync(MessageHandlerOptions options, params Db[] databases) =>
        CcrOf(await StartReplicaAsync(
            DefaultsOf(databases), ccr => ccr.AddOutbox("orders").AddHandler("shipping", HandleAsync, options)));

    protected async Task<CcrRuntime> StartSendingAsync(params Db[] databases) => CcrOf(
        await StartReplicaAsync(DefaultsOf(databases), ccr => ccr.AddOutbox("orders").AddLocalDestination("shipping")));
}
