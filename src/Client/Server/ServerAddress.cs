using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Client;

/// <summary>Where a Server is: for Servers that reach another one beside an atomic action's own messages.</summary>
internal static class ServerAddress
{
    /// <summary>Asks the node's Location Server, which asks the other nodes afresh.</summary>
    /// <param name="locationSocket">The path of its Unix socket (<see cref="NodeLayout.LocationSocket"/>).</param>
    /// <param name="server">The Server's name: "osaka.files".</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="CcrRefusedException">Nobody has it, or its node did not answer.</exception>
    /// <exception cref="IOException">The Location Server is not there, or ended the connection.</exception>
    public static async Task<Place> FindAsync(
        string locationSocket, string server, CancellationToken cancellation = default)
    {
        LookUp question = new(1, server, Fresh: true, FromPeer: false);
        if (MessageCheck.Of(question, LocationMessage.Decode) is { } limit)
        {
            throw new CcrRefusedException(limit);
        }

        Answer answer = new();
        FramedConnection connection = FramedConnection.Start(
            await FrameDialer.ConnectToServiceAsync(locationSocket, cancellation).ConfigureAwait(false), answer);
        await using (connection.ConfigureAwait(false))
        {
            connection.Send<LocationMessage>(question);
            connection.Flush();
            return await answer.Came.Task.WaitAsync(cancellation).ConfigureAwait(false) switch
            {
                PlaceFound found => found.Place,
                LocationRefused refused => throw new CcrRefusedException(refused.Refusal),
                LocationMessage other => throw new IOException(
                    $"The Location Server answered a lookup with {other.GetType().Name}."),
            };
        }
    }

    private sealed class Answer : IFrameSink
    {
        public TaskCompletionSource<LocationMessage> Came { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
        {
            if (LocationMessage.Decode(frame, out BerStatus status) is { } message)
            {
                Came.TrySetResult(message);
            }
            else
            {
                connection.Close($"The Location Server sent an invalid answer ({status}).");
            }
        }

        public void OnClosed(FramedConnection connection, string reason) =>
            Came.TrySetException(new IOException(reason));
    }
}
