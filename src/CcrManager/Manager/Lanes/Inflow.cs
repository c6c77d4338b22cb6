namespace Ccr.CcrManager.Lanes;

/// <summary>
/// How much of one connection waits in the lanes' inboxes. A connection that has used up its share is not read until
/// half of it is free again: it costs nobody else anything, and loses nothing.
/// </summary>
internal sealed class Inflow(int inputsMax, long octetsMax)
{
    private int _inputs;
    private long _octets;
    private TaskCompletionSource? _room;

    /// <summary>
    /// Counts an input in, before it is put into an inbox. Null while the share is not used up; else a task that ends
    /// when there is room again.
    /// </summary>
    public Task? Take(int octets)
    {
        int inputs = Interlocked.Increment(ref _inputs);
        if (Interlocked.Add(ref _octets, octets) < octetsMax && inputs < inputsMax)
        {
            return null;
        }

        // The release of this very input is still to come, so somebody will see the waiter.
        TaskCompletionSource room = new(TaskCreationOptions.RunContinuationsAsynchronously);
        return (Interlocked.CompareExchange(ref _room, room, null) ?? room).Task;
    }

    /// <summary>The input has been stepped.</summary>
    public void Release(int octets)
    {
        Interlocked.Decrement(ref _inputs);
        if (Interlocked.Add(ref _octets, -octets) <= octetsMax / 2 && Volatile.Read(ref _room) is not null
            && Volatile.Read(ref _inputs) <= inputsMax / 2)
        {
            Interlocked.Exchange(ref _room, null)?.SetResult();
        }
    }
}
