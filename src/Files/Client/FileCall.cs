using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Files.Client;

/// <summary>
/// One call of <see cref="CcrFiles"/>, which may need several requests. Until it is disposed of, the transaction cannot
/// commit, and its other calls for the file wait. A call that ends half done makes the transaction rollback-only.
/// </summary>
internal sealed class FileCall(
    AtomicAction action, string server, long incarnation, string path, string? newPath, CancellationToken cancellation)
    : IDisposable
{
    /// <summary>The manager tells of a rollback only when all Servers have answered, or timed out.</summary>
    private static readonly TimeSpan CauseTimeout = TimeSpan.FromSeconds(30);

    private readonly ActionRequest _request = action.BeginRequest();
    private readonly CallTurn _turn = new(action, server, newPath is null ? [path] : [path, newPath]);
    private FilesConnection? _connection;
    private bool _isSettled;

    /// <summary>The requests of an operation, each with the octets that follow it. There is at least one.</summary>
    internal static IEnumerable<(FileOperation Part, int? Following)> PartsOf(FileOperation whole)
    {
        int length = FileLimits.BroughtBy(whole), done = 0;
        do
        {
            int next = Math.Min(FileLimits.ContentOctetsMax, length - done);
            FileOperation part = whole switch
            {
                WriteFile write => new WriteFile(write.Offset + done, write.Content.Slice(done, next)),
                AppendFile append => new AppendFile(append.Content.Slice(done, next)),
                ReplaceFile replace when done == 0 => new ReplaceFile(replace.Content[..next]),
                ReplaceFile replace => new AppendFile(replace.Content.Slice(done, next)),
                _ => whole,
            };
            done += next;
            yield return (part, whole is ReadFile ? null : length - done);
        }
        while (done < length);
    }

    /// <summary>The exception for a failed call. A rollback that follows gives the manager this reason.</summary>
    internal static CcrRefusedException Failed(AtomicAction action, Refusal why, Exception? cause = null)
    {
        action.State.FailedRequest = why;
        return new CcrRefusedException(why, cause);
    }

    /// <summary>Waits for the earlier calls for the file, and for the connection.</summary>
    internal async Task OpenAsync(Func<Task<FilesConnection>> connect)
    {
        try
        {
            _connection = await _request.WaitToSendAsync(InTurnAsync, cancellation).ConfigureAwait(false);
        }
        catch (IOException nobody)
        {
            _isSettled = true; // nothing was sent
            throw Failed(action, new Refusal(RefusalCode.ServerLost, nobody.Message), nobody);
        }
        catch (CcrRefusedException refused) when (action.RolledBackBecause is null
            && refused.Refusal.Code == RefusalCode.Resource)
        {
            _isSettled = true; // it is no file Server, or none for this program
            throw Failed(action, refused.Refusal);
        }

        async Task<FilesConnection> InTurnAsync(CancellationToken stop)
        {
            await _turn.Earlier.WaitAsync(stop).ConfigureAwait(false);
            return action.RolledBackBecause is { } why
                ? throw new CcrRefusedException(why) // an earlier call may have left the file half changed
                : await connect().WaitAsync(stop).ConfigureAwait(false);
        }
    }

    /// <summary>Sends an operation, and returns the reply to its last part.</summary>
    internal async Task<FilesReply> AskAsync(FileOperation operation)
    {
        _isSettled = false;
        FilesReply? reply = null;
        foreach ((FileOperation part, int? following) in PartsOf(operation))
        {
            FilesRequest message = new(0, action.Id, incarnation, path, part) { Following = following };
            FilesMessage answer = await _request.WaitAsync(stop => SendAsync(message, stop), cancellation)
                .ConfigureAwait(false);
            if (answer is FilesRefused refused)
            {
                Refusal why = await CauseOfAsync(refused.Refusal).ConfigureAwait(false);
                _isSettled = reply is null;
                if (!_isSettled)
                {
                    _request.Unknown(why); // the earlier parts are written
                }

                throw Failed(action, why);
            }

            reply = (FilesReply)answer;
        }

        _isSettled = true;
        return reply!;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_isSettled)
        {
            _request.Answered();
        }

        _request.Dispose();
        _turn.Dispose();
    }

    /// <summary>
    /// A Server that has rolled back says only that the transaction has ended. The cause decides about a retry, and
    /// comes from the manager.
    /// </summary>
    private async ValueTask<Refusal> CauseOfAsync(Refusal why)
    {
        if (why.Code is not (RefusalCode.WrongState or RefusalCode.Asked) || !action.State.IsOpen)
        {
            return why;
        }

        await Task.Delay(CauseTimeout, action.Client.Time, action.State.Undone).WaitAsync(cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return action.State.Outcome?.Refusal ?? why;
    }

    private async Task<FilesMessage> SendAsync(FilesRequest message, CancellationToken stop)
    {
        try
        {
            return await _connection!.AskAsync(message, stop).ConfigureAwait(false);
        }
        catch (IOException broken)
        {
            Refusal unknown = new(
                RefusalCode.ServerLost,
                $"The connection to the file Server broke before '{path}' was answered: {broken.Message} Retry as a "
                + "new transaction.");
            _request.Unknown(unknown);
            throw new CcrRefusedException(unknown, broken);
        }
    }
}
