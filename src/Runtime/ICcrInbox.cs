using Ccr.Messaging;

namespace Ccr;

/// <summary>Recognizes received messages that have already been handled. AddCcr and FakeCcr provide it.</summary>
public interface ICcrInbox
{
    /// <inheritdoc cref="Inbox.TryAddAsync"/>
    ValueTask<bool> TryAddAsync(string consumer, string messageId, CancellationToken cancellationToken = default);
}
