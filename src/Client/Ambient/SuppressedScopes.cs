using System.Diagnostics.Tracing;

namespace Ccr.Client.Ambient;

/// <summary>
/// Remembers that a task was started under Suppress, also after that scope has ended. .NET reports the option of a
/// scope only in its EventSource. It writes those events on the thread that creates the scope or disposes of it.
/// </summary>
internal sealed class SuppressedScopes : EventListener
{
    private const EventKeywords OfScopes = (EventKeywords)1;

    /// <summary>The innermost scope. The chain begins with a scope that has Suppress.</summary>
    private static readonly AsyncLocal<Scope?> Innermost = new();
    private static readonly Lazy<SuppressedScopes> Listener = new(static () => new());

    public static bool IsInside => Innermost.Value is { IsSuppressed: true };

    /// <summary>Starts to listen, for the rest of the process.</summary>
    public static void Watch() => _ = Listener.Value;

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "System.Transactions.TransactionsEventSource")
        {
            EnableEvents(eventSource, EventLevel.Informational, OfScopes);
        }
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        Scope? outer = Innermost.Value;
        if (eventData.EventName == "TransactionScopeDisposed" && outer is not null)
        {
            Innermost.Value = outer.Outer;
        }
        else if (eventData is { EventName: "TransactionScopeCreated", Payload: [_, Enum result] })
        {
            bool isSuppressed = result.ToString() switch
            {
                "NoTransaction" => true,
                "TransactionPassed" or "DependentTransactionPassed" => false, // as by RunAsync
                _ => IsInside,
            };
            if (isSuppressed || outer is not null)
            {
                Innermost.Value = new Scope(isSuppressed, outer);
            }
        }
    }

    private sealed record Scope(bool IsSuppressed, Scope? Outer);
}
