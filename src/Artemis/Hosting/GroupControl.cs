using System.Net.Sockets;
using System.Text;

namespace Ccr.Artemis;

/// <summary>
/// Both ends of control.sock, which carries one request to the <see cref="GroupLifecycle"/> of a running group. A
/// request is a line with a version and a verb. The response is "done" or "failed", a space, and a sentence.
/// </summary>
internal sealed class GroupControl : IAsyncDisposable
{
    internal const string Stop = "1 stop";
    internal const string Terminate = "1 terminate";
    internal const string Switchover = "1 switchover";

    private static readonly TimeSpan AcceptAgain = TimeSpan.FromMilliseconds(100);

    private readonly GroupLifecycle _lifecycle;
    private readonly Socket _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _accepting;

    internal GroupControl(GroupFolder folder, GroupLifecycle lifecycle)
    {
        _lifecycle = lifecycle;
        File.Delete(folder.ControlSocket);
        _listener.Bind(new UnixDomainSocketEndPoint(folder.ControlSocket));
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(folder.ControlSocket, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        _listener.Listen();
        _accepting = Task.Run(AcceptAsync);
    }

    /// <summary>Sends a request, and returns the server's sentence once it is done.</summary>
    /// <exception cref="SocketException">No server listens, so nothing was done.</exception>
    /// <exception cref="CheckpointFailedException">The request has failed.</exception>
    /// <exception cref="IOException">The server ended without a response.</exception>
    internal static async Task<string> SendAsync(GroupFolder folder, string request, CancellationToken cancellation)
    {
        using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(folder.ControlSocket), cancellation)
            .ConfigureAwait(false);
        using StreamReader reader = new(new NetworkStream(socket));
        await socket.SendAsync(Encoding.UTF8.GetBytes(request + "\n"), cancellation).ConfigureAwait(false);
        return (await reader.ReadToEndAsync(cancellation).ConfigureAwait(false)).Split(' ', 2) switch
        {
            ["done", var text] => text,
            ["failed", var text] => throw new CheckpointFailedException(text),
            _ => throw new IOException("The group's server ended without a response."),
        };
    }

    public async ValueTask DisposeAsync()
    {
        _lifecycle.Ended(null);
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose(); // this also removes the socket's file
        _stopping.Dispose();
    }

    private async Task AcceptAsync()
    {
        Task responding = Task.CompletedTask;
        try
        {
            while (true)
            {
                try
                {
                    Socket socket = await _listener.AcceptAsync(_stopping.Token).ConfigureAwait(false);
                    responding = Task.WhenAll(responding, RespondAsync(socket));
                }
                catch (SocketException)
                {
                    // Out of descriptors: the request stays in the queue.
                    await Task.Delay(AcceptAgain, TimeProvider.System, _stopping.Token).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            await responding.ConfigureAwait(false);
        }
    }

    private async Task RespondAsync(Socket socket)
    {
        using StreamReader reader = new(new NetworkStream(socket, ownsSocket: true));
        string response;
        try
        {
            response = "done " + await (await reader.ReadLineAsync(_stopping.Token).ConfigureAwait(false) switch
            {
                Stop => _lifecycle.StopAsync(),
                Terminate => _lifecycle.TerminateAsync(),
                Switchover => _lifecycle.SwitchOverAsync(),
                _ => throw new CheckpointFailedException("The group's server is too old for this request."),
            }).ConfigureAwait(false);
        }
        catch (CheckpointFailedException failed)
        {
            response = "failed " + failed.Message;
        }

        await socket.SendAsync(Encoding.UTF8.GetBytes(response)).ConfigureAwait(false);
    }
}
