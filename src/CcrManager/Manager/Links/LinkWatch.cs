using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Links;

/// <summary>
/// Finds links that are dead without having said so: a silent one is pinged, and closed when it stays silent
/// (half-open TCP); one whose hellos do not come is closed.
/// </summary>
internal sealed class LinkWatch(LinkTable table, CcrManagerOptions options, TimeProvider time)
{
    private static readonly TimeSpan s_saveEvery = TimeSpan.FromSeconds(5);

    private long _lastReference;
    private long _savedAt = time.GetTimestamp();

    /// <summary>Every so often.</summary>
    public void Tick()
    {
        if (time.GetElapsedTime(_savedAt) >= s_saveEvery)
        {
            _savedAt = time.GetTimestamp();
            table.Book.SaveReached();
        }

        foreach (Link link in table.All)
        {
            double silentMs = time.GetElapsedTime(link.HeardAt).TotalMilliseconds;
            switch (link.Phase)
            {
                case LinkPhase.Greeting when silentMs > options.HelloTimeoutMs:
                    link.Connection?.Close($"No hello was received within {options.HelloTimeoutMs} ms.");
                    break;
                case LinkPhase.Up when silentMs > options.PingTimeoutMs:
                    link.Connection!.Close($"Nothing was received for {options.PingTimeoutMs} ms, not even a reply to "
                        + "a ping.");
                    break;
                case LinkPhase.Up when silentMs > options.PingIntervalMs && IsPingDue(link):
                    link.PingedAt = time.GetTimestamp();
                    link.Connection!.Send(new Ping(++_lastReference));
                    link.Connection.Flush();
                    break;
            }
        }
    }

    private bool IsPingDue(Link link) => link.PingedAt == 0
        || time.GetElapsedTime(link.PingedAt).TotalMilliseconds > options.PingIntervalMs;
}
