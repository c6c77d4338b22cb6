using System.IO.Pipes;
using System.Runtime.Versioning;
using System.Security.Principal;

namespace Ccr.Transport;

/// <summary>
/// The named pipe that stands for a Unix socket on Windows, where such a socket does not tell who connects. The same
/// users are let in: this one, administrators, and the members of a group.
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class PipeAcceptor : IAsyncDisposable
{
    /// <summary>Windows tells who a client is once something was read from it: so each begins with a zero.</summary>
    internal const int GreetingOctets = 1;

    private readonly string _path;
    private readonly SecurityIdentifier? _group;
    private readonly RareWords _words;
    private readonly Action<Carrier> _take;
    private readonly PipeFile _file;
    private readonly CancellationTokenSource _closing = new();
    private readonly Task _accepting;

    /// <param name="path">The socket's path.</param>
    /// <param name="group">Its members may connect.</param>
    /// <param name="words">Is told who was turned away.</param>
    /// <param name="take">Is given each connection.</param>
    /// <exception cref="IOException">Another process listens there; the message says what to do.</exception>
    internal PipeAcceptor(string path, int? group, RareWords words, Action<Carrier> take)
    {
        _path = path;
        _group = group is { } members ? Sids.Of(members) : null;
        _words = words;
        _take = take;
        _file = new PipeFile(path, _group);
        List<NamedPipeServerStream> places = [];
        try
        {
            while (places.Count < TransportLimits.PipePlaces)
            {
                places.Add(NamedPipe.Make(_file.Pipe, _group, isFirst: places.Count == 0));
            }

            _file.Publish();
        }
        catch (IOException)
        {
            places.ForEach(place => place.Dispose());
            _file.Dispose();
            throw;
        }

        _accepting = Task.WhenAll(places.Select(place => Task.Run(() => AcceptAsync(place))));
    }

    /// <summary>Nobody is let in any more, once this has ended.</summary>
    public async ValueTask DisposeAsync()
    {
        _file.Dispose();
        await _closing.CancelAsync().ConfigureAwait(false);
        await _accepting.ConfigureAwait(false);
        _closing.Dispose();
    }

    private async Task AcceptAsync(NamedPipeServerStream place)
    {
        List<Task> greetings = [];
        try
        {
            while (true)
            {
                // Where the client is gone already, its greeting fails.
                await place.WaitForConnectionAsync(_closing.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                NamedPipeServerStream taken = place;
                place = await NextPlaceAsync().ConfigureAwait(false); // first, so that the name never vanishes
                greetings.RemoveAll(greeting => greeting.IsCompleted);
                greetings.Add(GreetAsync(taken));
                if (greetings.Count >= TransportLimits.Backlog)
                {
                    await Task.WhenAny(greetings).ConfigureAwait(false);
                }
            }
        }
        catch (OperationCanceledException)
        {
            await place.DisposeAsync().ConfigureAwait(false);
            await Task.WhenAll(greetings).ConfigureAwait(false);
        }
    }

    private async Task<NamedPipeServerStream> NextPlaceAsync()
    {
        while (true)
        {
            _closing.Token.ThrowIfCancellationRequested();
            try
            {
                return NamedPipe.Make(_file.Pipe, _group, isFirst: false);
            }
            catch (IOException failure)
            {
                _words.Say($"unix:{_path}: a connection could not be accepted. {failure.Message}");
                await Task.Delay(TransportLimits.AcceptPauseMs, _closing.Token).ConfigureAwait(false);
            }
        }
    }

    /// <summary>The pipe's access list says the same, but some privileges pass over such lists.</summary>
    private bool MayConnect(WindowsUser user) => user.Id == AccessRules.Root || user.Id == WindowsUser.Own.Id
        || (_group is not null && user.Groups.Append(user.Id).Contains(Sids.NumberOf(_group)));

    private async Task GreetAsync(NamedPipeServerStream pipe)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(_closing.Token);
        limit.CancelAfter(TransportLimits.GreetingMax);
        try
        {
            await pipe.ReadExactlyAsync(new byte[GreetingOctets], limit.Token).ConfigureAwait(false);
            if (WindowsUser.OfClient(pipe.SafePipeHandle) is { } user && MayConnect(user))
            {
                _ = Win32.GetNamedPipeClientProcessId(pipe.SafePipeHandle, out int process);
                _take(new PipeCarrier(pipe, $"unix:{_path} ({user.Account}, pid {process})", user.Id, user.Groups));
                return;
            }

            _words.Say($"unix:{_path}: a connection was rejected. Its user is unknown, or may not connect.");
        }
        catch (Exception gone) when (gone is IOException or OperationCanceledException or InvalidOperationException)
        {
            // It has ended, or says nothing.
        }

        await pipe.DisposeAsync().ConfigureAwait(false);
    }
}
