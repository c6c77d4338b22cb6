using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Locks;

namespace Ccr.Resources.Files.Store;

/// <summary>The requests of Clients.</summary>
internal sealed partial class FileStore
{
    /// <summary>Serves a Client's request, after waiting for the file's lock if need be.</summary>
    internal async ValueTask<FilesMessage> ServeAsync(FilesRequest request)
    {
        StoreAction? action = null;
        try
        {
            FilePath path = FilePath.Parse(request.Path);
            action = Find(request);
            if (request is { Operation: not ReadFile, Following: null })
            {
                // The last part of a change could not be told from the others, so half of it could commit.
                throw new StoreRefusedException(
                    RefusalCode.ProtocolError,
                    $"The change of '{path}' lacks the field 'following'. Upgrade the Client to 0.6.0 or later.");
            }

            action.BeginRequest();
            try
            {
                return await LockAndServeAsync(action, path, request).ConfigureAwait(false);
            }
            finally
            {
                action.EndRequest();
            }
        }
        catch (StoreRefusedException refused)
        {
            return Refuse(request, action, refused.Refusal);
        }
        catch (Exception failure) when (IsFailure(failure))
        {
            return Refuse(request, action, RefusalOf(failure));
        }
    }

    /// <summary>Rejects a request without serving it.</summary>
    internal FilesRefused Refuse(FilesRequest request, Refusal refusal) =>
        Refuse(request, FindAction(request.Action), refusal);

    private async ValueTask<FilesReply> LockAndServeAsync(StoreAction action, FilePath path, FilesRequest request)
    {
        LockMode mode = request.Operation is ReadFile { ForUpdate: false } ? LockMode.Shared : LockMode.Exclusive;

        // A later part of a change never waits, and its memory is taken already.
        int brought = action.UpdateOf(path.Text) is { Exists: true } ? 0 : FileLimits.BroughtBy(request.Operation);
        LockedFile file = await HoldingAsync(brought, () => _locks.AcquireAsync(action.Owner, path, mode))
            .ConfigureAwait(false);
        LockedFile target = request.Operation is MoveFile move
            ? await _locks.AcquireAsync(action.Owner, FilePath.Parse(move.To), mode).ConfigureAwait(false)
            : file;
        while (true)
        {
            if (TryServe(action, request, file, target, out LockedFile? rival) is { } reply)
            {
                return reply;
            }

            await HoldingAsync(brought, () => _locks.WaitForNameAsync(action.Owner, rival!)).ConfigureAwait(false);
        }
    }

    /// <summary>What a request brings is memory as well, for as long as it waits.</summary>
    private async ValueTask<LockedFile> HoldingAsync(int brought, Func<ValueTask<LockedFile>> wait)
    {
        _budget.Take(brought);
        try
        {
            return await wait().ConfigureAwait(false);
        }
        finally
        {
            _budget.Take(-brought);
        }
    }

    /// <summary>Null if the request would create a file, and another transaction's new file is in the way.</summary>
    private FilesReply? TryServe(
        StoreAction action, FilesRequest request, LockedFile file, LockedFile target, out LockedFile? rival)
    {
        rival = null;
        if (request.Operation is ReadFile || (file.File is not null && target.File is not null))
        {
            return Serve();
        }

        lock (action.Gate)
        {
            try
            {
                if (request.Operation is ReplaceFile or MoveFile && target.File is null && !Exists(target))
                {
                    if ((rival = _locks.ClaimName(action.Owner, target)) is not null)
                    {
                        return null;
                    }

                    // This rejects a path that a rival's commit has made impossible since it was locked.
                    _root.Open(target.Path)?.File.Dispose();
                }

                return Serve();
            }
            finally
            {
                foreach (LockedFile gone in new[] { file, target }.Where(one => !Exists(one)))
                {
                    _locks.FreeName(action.Owner, gone);
                }
            }
        }

        bool Exists(LockedFile one) => action.UpdateOf(one.Path.Text) is { Exists: true };

        FilesReply Serve() => request.Operation is MoveFile
            ? action.Move(request, file, target, _budget)
            : action.Serve(request, file, _budget);
    }

    private StoreAction Find(FilesRequest request)
    {
        lock (_gate)
        {
            if (_failed != 0)
            {
                throw new StoreRefusedException(Stopping());
            }

            if (request.Incarnation == Incarnation && _actions.TryGetValue(request.Action, out StoreAction? action))
            {
                return action;
            }
        }

        throw _ended.Knows(request.Action)
            ? new StoreRefusedException(
                RefusalCode.WrongState, $"Transaction {request.Action} has ended here: begin a new one for more work.")
            : new StoreRefusedException(
                RefusalCode.NotBegun,
                $"Transaction {request.Action} has not begun at incarnation {Incarnation} of this Server (the request "
                + $"names {request.Incarnation}): the Server was restarted, or never told. Retry as a new "
                + "transaction.");
    }

    /// <summary>A victim of a deadlock can only be rolled back, and holds nothing from then on (SEM-8, 12).</summary>
    private FilesRefused Refuse(FilesRequest request, StoreAction? action, Refusal refusal)
    {
        if (action is not null && refusal.Code == RefusalCode.Deadlock)
        {
            Doom(action, refusal);
        }
        else if (action?.Doomed is { Code: RefusalCode.Deadlock } deadlock)
        {
            refusal = deadlock; // the victim's other requests must lead to a retry, too
        }

        return new FilesRefused(request.Reference, refusal);
    }
}
