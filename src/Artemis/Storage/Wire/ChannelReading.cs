using System.Threading.Channels;

namespace Ccr.Artemis;

/// <summary>Reads a channel that is read again after a cancellation.</summary>
internal static class ChannelReading
{
    /// <summary>Like ReadAsync, which can lose an item when it is cancelled (dotnet/runtime#132094).</summary>
    /// <exception cref="ChannelClosedException">No more items will come.</exception>
    internal static async ValueTask<T> TakeAsync<T>(this ChannelReader<T> reader, CancellationToken cancellation)
    {
        while (await reader.WaitToReadAsync(cancellation).ConfigureAwait(false))
        {
            if (reader.TryRead(out T? item))
            {
                return item;
            }
        }

        throw new ChannelClosedException();
    }
}
