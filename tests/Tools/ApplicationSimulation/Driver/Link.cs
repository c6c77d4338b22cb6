using System.Net.Sockets;
using Ccr.ApplicationSimulation.Servers;

namespace Ccr.ApplicationSimulation.Driver;

/// <summary>Carries the messages of one process to the servers and back. Those of one link stay in order.</summary>
internal interface INetwork
{
    Server Resolve(string host);

    /// <param name="link">The connection.</param>
    /// <param name="request">Null for a message that is no statement.</param>
    /// <param name="arrive">Runs at the server.</param>
    void Send(Link link, Request? request, Action arrive);

    /// <inheritdoc cref="Send"/>
    void Reply(Link link, Request? request, Action arrive);
}

/// <summary>A physical connection: the client's end, and the server's session.</summary>
internal sealed class Link(INetwork network, Server server)
{
    private TaskCompletionSource _answer = new();
    private ServerException? _closedWith;

    public Server Server => server;

    /// <summary>How often its pool had been cleared when it was opened.</summary>
    public int Generation { get; init; }

    public NpgsqlConnector Connector => field ??= new(this);

    public Session? Session { get; private set; }

    /// <summary>The client knows that it is lost.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>The server's close has arrived. The client finds it when it next uses the link.</summary>
    public bool IsClosedByServer => _closedWith is not null;

    public Task ConnectAsync(string application)
    {
        TaskCompletionSource answer = _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        network.Send(this, null, () =>
        {
            if (server.IsDown)
            {
                network.Reply(this, null, () => Break(
                    new("Failed to connect", new SocketException((int)SocketError.ConnectionRefused))));
                return;
            }

            Session = server.Connect(application);
            Session.Closed = error => network.Reply(this, null, () => ClosedByServer(error ?? Lost()));
            network.Reply(this, null, () => answer.TrySetResult());
        });
        return answer.Task;
    }

    /// <summary>The task fails only if the link does.</summary>
    public Task SendAsync(Request request)
    {
        TaskCompletionSource answer = _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        request.Answered = () => network.Reply(this, request, () => answer.TrySetResult());
        if (IsBroken || IsClosedByServer)
        {
            Break(_closedWith ?? Lost());
        }
        else
        {
            network.Send(this, request, () => Live?.Execute(request));
        }

        return answer.Task;
    }

    public void Cancel() => network.Send(this, null, () => Live?.Cancel());

    public void Reset() => network.Send(this, null, () => Live?.Reset());

    /// <summary>Closes the client's end. A request that is under way fails with this error.</summary>
    public void Break(ServerException? error = null)
    {
        if (!IsBroken)
        {
            IsBroken = true;
            network.Send(this, null, () => Live?.Disconnect());
        }

        _answer.TrySetException(error ?? Lost());
    }

    private Session? Live => Session is { IsClosed: false } ? Session : null;

    private static ServerException Lost() => new("Exception while reading from stream", new EndOfStreamException());

    private void ClosedByServer(ServerException error)
    {
        _closedWith = error;
        if (!_answer.Task.IsCompleted)
        {
            Break(error);
        }
    }
}
