using System.ComponentModel;
using System.Diagnostics;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Ccr.Artemis;

/// <summary>A connection to the process that serves a group's doors. For one question at a time.</summary>
internal sealed class DoorLink : IDisposable
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(5);

    private readonly Socket _socket;
    private readonly Channel<DoorWord> _answers = Channel.CreateUnbounded<DoorWord>();

    private DoorLink(Socket socket, Action<DoorWord> told)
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
    internal static async Task<DoorLink> ReachAsync(
        CheckpointServerOptions options, Action<DoorWord> told, CancellationToken cancellation)
    {
        Process? started = null;
        try
        {
            while (true)
            {
                if (TryConnect(options.Folder) is { } socket)
                {
                    return new DoorLink(socket, told);
                }

                if (started is { HasExited: true } && options.Folder.Door is null)
                {
                    string said = await started.StandardError.ReadToEndAsync(cancellation).ConfigureAwait(false);
                    throw new IOException($"The group's door has ended with {started.ExitCode}. {said}".Trim());
                }

                started ??= options.Folder.Door is null ? Start(options) : null; // else it is starting, or ending
                await Task.Delay(Look, options.Time, cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            started?.Dispose();
        }
    }

    /// <exception cref="IOException">It is refused, or the door is gone.</exception>
    internal async Task<DoorWord> AskAsync(DoorWord word, CancellationToken cancellation)
    {
        try
        {
            Tell(word);
            DoorWord answer = await _answers.Reader.ReadAsync(cancellation).ConfigureAwait(false);
            return answer.Verb == DoorVerb.Done ? answer : throw new IOException(answer.Text);
        }
        catch (ChannelClosedException closed)
        {
            throw new IOException("The group's door is gone.", closed);
        }
        catch (OperationCanceledException)
        {
            Dispose(); // its answer would be taken for that to the next question
            throw;
        }
    }

    /// <summary>A door that is gone has nothing to do any more.</summary>
    internal void Tell(DoorWord word)
    {
        try
        {
            _socket.Send(word.ToOctets());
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
            throw new IOException($"The group has doors: start 'ccrctl artemis door {options.Folder.InShell}'.");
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

    private async Task ReceiveAsync(Action<DoorWord> told)
    {
        byte[] room = new byte[DoorWord.OctetsMost];
        try
        {
            while (await _socket.ReceiveAsync(room).ConfigureAwait(false) is > 0 and var got)
            {
                DoorWord? word = DoorWord.Of(room.AsSpan(0, got));
                if (word is { Verb: DoorVerb.Done or DoorVerb.Failed } answer)
                {
                    _answers.Writer.TryWrite(answer);
                }
                else if (word is { } other)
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
