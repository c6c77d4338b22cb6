using System.Text;
using Ccr.Messaging;

namespace Ccr;

/// <summary>Appends each message's body to a file, as a line.</summary>
internal sealed class FileSender(string path) : IMessageSender
{
    public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
    {
        await File.AppendAllLinesAsync(
            path, messages.Select(one => Encoding.UTF8.GetString(one.Body.Span)), cancellationToken);
        StuckSender.Called.TrySetResult();
        return [];
    }
}
