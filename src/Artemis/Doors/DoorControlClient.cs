using System.ComponentModel;
using System.Diagnostics;
using System.Net.Sockets;
using System.Threading.Channels;
using Ccr.Common.Time;

namespace Ccr.Artemis;

/// <summary>
/// The checkpoint server's or the backup's end of door.sock. It starts the door process if necessary, and has one
/// request outstanding at a time.
/// </summary>
internal sealed class DoorControlClient : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    private readonly Socket _socket;
    private readonly Channel<DoorMessage> _answers = Channel.CreateUnbounded<DoorMessage>();

    private DoorControlClient(Socket socket, Action<DoorMessage> told)
    {
        _socket = socket;
        Ended = Task.Run(() => ReceiveAsync(told));
    }

    internal Task Ended { get; }

    /// <summary>Connects; a door is started where there is none.</summary>
    /// <param name="options">The group, and how its door is started.</param>
    /// <param name="told">Takes all that the door says but answers.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="IOException">There is none, and none starts.</exception>
    internal static async Task<DoorControlClient> ReachAsync(
        CheckpointServerOptions options, Action<DoorMessage> told, CancellationToken cancellation)
    {
        Process? started = null;
        Socket? socket = null;
        try
        {
            await Poll.UntilAsync(TryReachAsync, PollInterval, options.Time, cancellation).ConfigureAwait(false);
            return new DoorControlClient(socket!, told);
        }
        finally
        {
            started?.Dispose();
        }

        async ValueTask<bool> TryReachAsync()
        {
            socket = TryConnect(options.Folder);
            if (socket is not null)
            {
                return true;
            }

            if (started is { HasExited: true } && options.Folder.Door is null)
            {
                string said = await started.StandardError.ReadToEndAsync(cancellation).ConfigureAwait(false);
                throw new IOException($"The group's door process exited with {started.ExitCode}. {said}".Trim());
            }

            started ??= options.Folder.Door is null ? Start(options) : null; // else it is starting, or ending
            return false;
        }
    }

    /// <summary>Null if no door runs. The connection is only for questions.</summary>
    internal static DoorControlClient? TryReach(GroupFolder folder) =>
        TryConnect(folder) is { } socket ? new DoorControlClient(socket, static _ => { }) : null;

    /// <exception cref="IOException">It is refused, or the door is gone.</exception>
    internal async Task<DoorMessage> AskAsync(DoorMessage message, CancellationToken cancellation)
    {
        try
        {
            Tell(message);
            DoorMessage answer = await _answers.Reader.TakeAsync(cancellation).ConfigureAwait(false);
            return answer.Kind == DoorMessageKind.Done ? answer : throw new IOException(answer.Text);
        }
        catch (ChannelClosedException closed)
        {
            throw new IOException("The group's door process has ended.", closed);
        }
        catch (OperationCanceledException)
        {
            Dispose(); // its answer would be taken for that to the next question
            throw;
        }
    }

    /// <summary>A door that is gone has nothing to do any more.</summary>
    internal void Tell(DoorMessage message)
    {
        try
        {
            _socket.Send(message.ToBytes());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            Dispose();
        }
    }

    public void Dispose() => _socket.Dispose();

    private static Socket? TryConnect(GroupFolder folder)
    {
        if (!File.Exists(folder.DoorSocket))
        {
            return null;
        }

        Socket socket = new(AddressFamily.Unix, SocketType.Seqpacket, ProtocolType.Unspecified);
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(folder.DoorSocket));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }

    /// <summary>With streams of its own: a pipe that the program writes to has to end with the program.</summary>
    private static Process Start(CheckpointServerOptions options)
    {
        if (options.DoorCommand is not [var program, ..])
        {
            throw new IOException($"The group has doors. Start 'ccrctl artemis door {options.Folder.InShell}'.");
        }

        try
        {
            return Process.Start(new ProcessStartInfo(program, options.DoorCommand.Skip(1))
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
        }
        catch (Win32Exception failed)
        {
            throw new IOException($"The group's door cannot be started: {failed.Message}", failed);
        }
    }

    private async Task ReceiveAsync(Action<DoorMessage> told)
    {
        byte[] room = new byte[DoorMessage.BytesMax];
        try
        {
            while (await _socket.ReceiveAsync(room).ConfigureAwait(false) is > 0 and var got)
            {
                DoorMessage? message = DoorMessage.Of(room.AsSpan(0, got));
                if (message is { Kind: DoorMessageKind.Done or DoorMessageKind.Failed } answer)
                {
                    _answers.Writer.TryWrite(answer);
                }
                else if (message is { } other)
                {
                    told(other);
                }
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It is over either way.
        }

        _answers.Writer.Complete();
    }
}
