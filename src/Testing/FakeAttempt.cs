using Ccr.Messaging;

namespace Ccr;

/// <summary>What one attempt of a <see cref="FakeCcr"/> has done. The fake's lock protects it.</summary>
internal sealed class FakeAttempt
{
    public List<OutboxMessage> Messages { get; } = [];

    public HashSet<(string Consumer, string Id)> Received { get; } = [];

    public List<Func<Task>> Callbacks { get; } = [];

    /// <summary>The error of an inner RunAsync, after which the attempt cannot commit.</summary>
    public Exception? InnerFailure { get; set; }

    public bool HasEnded { get; set; }
}
