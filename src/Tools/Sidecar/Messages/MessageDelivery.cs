using System.Net;
using System.Text.RegularExpressions;
using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Http;
using Ccr.Messaging;

namespace Ccr.Sidecar.Messages;

/// <summary>
/// Posts a message to its receiver, inside the transaction that removes it from the queue. So the receiver's work takes
/// effect once. The queue judges the exceptions.
/// </summary>
internal sealed partial class MessageDelivery(CcrRuntime ccr, OpenAttempts attempts, SidecarOptions options)
    : IDisposable
{
    /// <summary>The header with the message's ID. Only a request in a transaction keeps it.</summary>
    public const string Header = "ccr-message";

    /// <summary>A commit that ends in doubt raises no event. This covers the work's timeout and the commit.</summary>
    private static readonly TimeSpan OutcomeTimeout = TimeSpan.FromMinutes(2);

    private readonly HttpMessageInvoker _program = new(new OnceHandler());
    private readonly Dictionary<string, HttpMessageInvoker> _services = ccr.Setup.Settings.Services.Keys.ToDictionary(
        name => name, name => new HttpMessageInvoker(new CcrActionHandler(name) { InnerHandler = new OnceHandler() }));

    /// <summary>Returns a destination's path, with its first slash.</summary>
    /// <exception cref="ArgumentException">The path could leave its receiver's address.</exception>
    public static string PathOf(string destination) =>
        destination[MessageSetup.NameOf(destination).Length..] is var path && !BadPath().IsMatch(path)
            ? path
            : throw new ArgumentException(SendFunctions.PathRule);

    public Task DeliverAsync(OutboxMessage message, bool isOwn, CancellationToken cancel) =>
        isOwn ? DeliverToProgramAsync(message, cancel) : DeliverToServiceAsync(message, cancel);

    public void Dispose()
    {
        foreach (HttpMessageInvoker client in _services.Values.Append(_program))
        {
            client.Dispose();
        }
    }

    private static HttpRequestMessage RequestOf(OutboxMessage message, string root)
    {
        HttpRequestMessage request = new(HttpMethod.Post, RequestTarget.At(root, PathOf(message.Destination)))
        {
            Content = new ReadOnlyMemoryContent(message.Body),
        };
        request.Content.Headers.TryAddWithoutValidation(
            SendFunctions.ContentType,
            message.Headers.GetValueOrDefault(SendFunctions.ContentType, "application/json"));
        request.Headers.Add(Header, message.Id);
        SidecarSpans.PassOn(request);
        return request;
    }

    [GeneratedRegex(SendFunctions.BadPath)]
    private static partial Regex BadPath();

    private async Task DeliverToServiceAsync(OutboxMessage message, CancellationToken cancel)
    {
        string name = MessageSetup.NameOf(message.Destination);
        using HttpRequestMessage request = RequestOf(message, ccr.Setup.Settings.Services[name].TrimEnd('/'));
        using HttpResponseMessage response = await HttpMessages.SendAsync(_services[name], request, cancel);
        if (!response.IsSuccessStatusCode)
        {
            throw HttpMessages.ErrorOf(response, $"The service {name}");
        }
    }

    private async Task DeliverToProgramAsync(OutboxMessage message, CancellationToken cancel)
    {
        // A higher isolation level would replace the branch, and so put the message back into the queue.
        (await LentSession.OpenAsync(ccr, options.Messages!, cancel)).Shared.HasSnapshot = true;
        using HttpRequestMessage request = RequestOf(message, new ProgramAddress(options.Program!).Root);
        HttpResponseMessage? response = null;
        try
        {
            (Attempt attempt, _) = await attempts.RunAsync(
                async one =>
                {
                    request.Headers.Add(HttpMessages.TokenHeader, one.Token);
                    request.Headers.Add(HttpMessages.IdHeader, one.Id);
                    return (response = await HttpMessages.SendAsync(_program, request, cancel)).IsSuccessStatusCode;
                },
                WatchOutcomeAsync(), cancel);
            if (!response!.IsSuccessStatusCode)
            {
                // After an unhandled error, that error decides whether the attempt counts.
                throw (response.StatusCode == HttpStatusCode.InternalServerError ? attempt.Cause : null)
                    ?? HttpMessages.ErrorOf(response, "The program");
            }

            ServingRelay.Judge(response, attempt, isRead: false);
        }
        finally
        {
            response?.Dispose();
        }
    }

    /// <summary>The outcome of the current transaction, for the program's hooks and late work.</summary>
    private static async Task<ControlReply> WatchOutcomeAsync()
    {
        AtomicAction action = ((TransactionContext.Root)TransactionContext.Locate().Join()!).Action;
        TaskCompletionSource<ControlReply> known = new(TaskCreationOptions.RunContinuationsAsynchronously);
        action.AfterCommit(() => End(ControlReply.Committed, error: null));
        action.Callbacks!.Dropped += doubt => End(ControlReply.Unknown, doubt);
        action.State.Undone.Register(() => End(
            action.State.EffectOutside is null ? ControlReply.Failed : ControlReply.Unknown,
            action.State.EffectOutside?.Text ?? "The transaction was rolled back."));
        await ((Task)known.Task).WaitAsync(OutcomeTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        End(ControlReply.Unknown, "The transaction may have committed.");
        return await known.Task;

        void End(string state, string? error) =>
            known.TrySetResult(new(state) { Id = action.Id.ToString(), Error = error });
    }
}
