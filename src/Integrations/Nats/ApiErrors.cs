namespace Ccr.Nats;

/// <summary>The error codes of JetStream's API.</summary>
internal static class ApiErrors
{
    public const int ConsumerNotFound = 10014, MessageNotFound = 10037, SequenceNotFound = 10043, NotDeleted = 10057,
        StreamNotFound = 10059;

    /// <summary>
    /// True if the message itself is the cause: its size, the size of its headers, or a header "Nats-Expected-..." or
    /// "Nats-Rollup". All other causes can pass, such as a full stream.
    /// </summary>
    public static bool IsOfMessage(int code) => code is 10054 or 10097 or 10060 or 10070 or 10071 or 10111;
}
