using Ccr.Artemis.Storage;
using Ccr.Artemis.Storage.Files;
using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Applies the <see cref="UndoLog"/> during a restart, latest change first, so that each path leads to what it led to
/// at the checkpoint.
/// </summary>
/// <param name="before">The notes, and what they kept.</param>
/// <param name="sinceNs">The time of the checkpoint.</param>
/// <param name="displaced">Takes what was made since.</param>
/// <param name="notices">Told what could not be put back.</param>
internal sealed class FileChangeUndo(UndoLog before, long sinceNs, DisplacedFiles displaced, ILogger notices)
{
    private readonly UndoQueue _notes = new(before.Since(sinceNs));

    /// <summary>Files that have lost a name are found where they are kept, wherever else they are or were.</summary>
    private readonly Dictionary<FileId, string> _kept = before.KeptSince(sinceNs);

    /// <summary>The records that could not be applied, each with its file's present path and the reason.</summary>
    private readonly List<(UndoRecord Note, string Path, string Why)> _failed = [];

    /// <summary>The paths that could not be restored.</summary>
    internal IEnumerable<string> Failed => _failed.Select(one => one.Path);

    internal void PutBack()
    {
        while (PutBackNext())
        {
            // One after the other.
        }

        _failed.ForEach(
            one => notices.Tell($"'{one.Path}' could not be restored to its state at the checkpoint: {one.Why}"));
    }

    /// <summary>Undoes one change; false: there is none left.</summary>
    internal bool PutBackNext()
    {
        if (_notes.Next() is not { } note)
        {
            return false;
        }

        try
        {
            PutBack(note);
            ForgetFailuresAfter(note);
            _notes.IsUndone();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _failed.Add((note, note.Path, e.Message));
        }

        return true;
    }

    /// <summary>
    /// The jacket records only the first change of a name after each checkpoint, and no change of a file that the
    /// checkpoint holds. So a record of content can fail without harm, if an earlier record restores its whole file, or
    /// gives its name to another one.
    /// </summary>
    private void ForgetFailuresAfter(UndoRecord applied)
    {
        for (int i = _failed.Count - 1; i >= 0; i--)
        {
            (UndoRecord note, string path, string why) = _failed[i];
            bool isSameFile = applied.Id == note.Id;
            if (note.Kind is not (UndoKind.Length or UndoKind.Content or UndoKind.Metadata))
            {
                continue;
            }

            if (applied.Kind == UndoKind.Name && isSameFile)
            {
                _failed[i] = (note, applied.Path, why);
            }
            else if (applied.Kind == UndoKind.Moved && NamedFiles.LinkTarget(applied.Kept) is { } given
                && SystemPaths.IsIn(path, given))
            {
                _failed[i] = (note, applied.Path + path[given.Length..], why);
            }
            else if (applied.Kind switch
            {
                UndoKind.Content => isSameFile && note.Kind != UndoKind.Metadata,
                UndoKind.Length => isSameFile && note.Kind != UndoKind.Metadata && applied.Value == 0,
                UndoKind.Exchanged or UndoKind.Metadata => false,
                _ => SystemPaths.IsIn(path, applied.Path),
            })
            {
                File.Delete(note.Link); // a repeated restart would apply it to the restored file
                _failed.RemoveAt(i);
            }
        }
    }

    private void PutBack(UndoRecord note)
    {
        FileState? now = FileState.Under(note.Path);
        switch (note.Kind)
        {
            case UndoKind.Nothing when now is { } made:
                TakeAway(note.Path, made);
                break;
            case UndoKind.Folder when now?.Id != note.Id:
                MakeFree(note.Path);
                NamedFiles.MakeFolder(note.Path);
                GiveRights(note);
                _notes.IsMadeAnew();
                break;
            case UndoKind.Moved when now?.Id != note.Id:
                MoveBack(note);
                break;
            case UndoKind.Exchanged when now?.Id != note.Id:
                ChangePlaces(note);
                break;
            case UndoKind.Name:
                PutNameBack(note, now);
                break;
            case UndoKind.Length or UndoKind.Content when Find(note, now) is var (path, file):
                PutBytesBack(note, path, file);
                break;
            case UndoKind.Metadata when note.Value != 0 && Find(note, now) is var (path, file):
                MetadataUndo.Apply(note, path, file);
                break;
        }
    }

    /// <summary>
    /// The name leads nowhere afterwards, and could be given. A directory that it is in may be missing: one that was
    /// made after the checkpoint and removed has left no note.
    /// </summary>
    private void MakeFree(string path)
    {
        if (FileState.Under(path) is { } there)
        {
            TakeAway(path, there);
        }
        else if (Path.GetDirectoryName(path) is { } above && FileState.Under(above) is not { IsFolder: true })
        {
            MakeFree(above);
            NamedFiles.MakeFolder(above);
        }
    }

    private void MoveBack(UndoRecord note)
    {
        string given = note.Given;
        IsThere(note, given);
        MakeFree(note.Path);
        if (!NamedFiles.TryRename(given, note.Path))
        {
            throw Libc.Error($"'{given}' could not be renamed back", Libc.LastError);
        }
    }

    private static void ChangePlaces(UndoRecord note)
    {
        string given = note.Given;
        IsThere(note, given);
        NamedFiles.Exchange(given, note.Path);
    }

    private static void IsThere(UndoRecord note, string given)
    {
        if (FileState.Under(given)?.Id != note.Id)
        {
            throw new IOException($"It was last at '{given}', and another program has moved or removed that.");
        }
    }

    /// <summary>What has another name loses this one; the rest is moved aside.</summary>
    private void TakeAway(string path, FileState there)
    {
        if (there.IsPlain && there.Links > 1)
        {
            NamedFiles.Remove(path);
        }
        else
        {
            displaced.Take(path, there);
        }
    }

    private void PutNameBack(UndoRecord note, FileState? now)
    {
        FileState? kept = FileState.Under(note.Kept);
        if (now?.Id == note.Id)
        {
            // It came back. What it was changed to elsewhere, notes of later times could not undo there.
            if (kept is { } copy && copy.Id != note.Id)
            {
                Write(note.Kept, copy.Size, note.Path);
            }

            return;
        }

        MakeFree(note.Path);
        if (kept?.Id == note.Id && NamedFiles.TryLink(note.Kept, note.Path))
        {
            return;
        }

        // Kept as a copy, or not at all: then an earlier note, or the checkpoint, has what it held.
        NamedFiles.Make(note.Path, like: kept is null ? null : note.Kept);
        GiveRights(note);
        _notes.IsMadeAnew();
    }

    private static void GiveRights(UndoRecord note) => NamedFiles.SetRights(note.Path, note.Value);

    /// <summary>Null if it had lost its name before, and was copied: what became of it is of no account.</summary>
    private (string Path, FileState File)? Find(UndoRecord note, FileState? now)
    {
        string path = _kept.GetValueOrDefault(note.Id, note.Path);
        if ((path == note.Path ? now : FileState.Under(path)) is { } file && file.Id == note.Id
            && (file.IsPlain || note.Kind == UndoKind.Metadata))
        {
            return (path, file);
        }

        return _notes.HadLostName(note.Id)
            ? null
            : throw new IOException("Another program has replaced or removed it.");
    }

    private void PutBytesBack(UndoRecord note, string path, FileState file)
    {
        if (note.Kind == UndoKind.Length && file.Size < note.Value)
        {
            throw new IOException($"It has {file.Size} bytes, and had {note.Value}.");
        }

        if (note.Kind == UndoKind.Length)
        {
            displaced.KeepEnd(path, note.Value);
        }

        Write(note.Kind == UndoKind.Content ? note.Kept : null, note.Value, path);

        // The record has the file's old time. Only the owner may set that, and the content is right without it.
        FileTimes times = FileTimes.Changed(FileState.Under(note.Link)!.Value.WrittenNs);
        _ = Libc.utimensat(Libc.AtFdCwd, path, ref times, 0);
    }

    /// <summary>What was kept, if that was more than the length.</summary>
    private static void Write(string? kept, long length, string path)
    {
        using SafeFileHandle file = Libc.OpenWithoutLock(path, Libc.OpenReadWrite, 0);
        if (kept is not null)
        {
            using SafeFileHandle from = Libc.OpenWithoutLock(kept, Libc.OpenReadOnly, 0);
            NamedFiles.Copy(from, file);
        }

        RandomAccess.SetLength(file, length);
        if (Libc.fdatasync(file) != 0)
        {
            throw Libc.Error("It could not be flushed to disk", Libc.LastError);
        }
    }
}
