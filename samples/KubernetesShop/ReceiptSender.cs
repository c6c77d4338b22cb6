using Ccr.Messaging;

namespace KubernetesShop;

/// <summary>Posts the outbox's messages to billing, so that the sample needs no broker.</summary>
internal sealed class ReceiptSender(IHttpClientFactory http) : IMessageSender
{
    public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
    {
        foreach (OutboxMessage message in messages)
        {
            using HttpResponseMessage filed = await http.CreateClient("billing")
                .PostAsync(new Uri($"receipts/{message.Id}", UriKind.Relative), null, cancellationToken);
            filed.EnsureSuccessStatusCode();
        }

        return [];
    }
}
