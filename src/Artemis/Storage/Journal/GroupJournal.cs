using System.Buffers.Binary;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// The write-ahead log of a <see cref="GroupStore"/>, which appends to it at each change of a checkpoint's state.
/// Records that are appended together form one atomic entry: { u32 CRC-32C of what follows, u32 length of the rest,
/// then each record after its u32 length }. A torn tail is truncated, and damage before it is rejected.
/// </summary>
internal sealed class GroupJournal : IDisposable
{
    internal const string FileName = "journal";
    internal const string FreshName = "journal.fresh";
    private const int FrameBytes = 8;
    private const int RecordBytesMax = 1 << 20;

    private readonly IStoreDirectory _folder;
    private readonly Lock _lock = new();
    private IStoreFile _file;
    private long _end;
    private string? _failure;

    private GroupJournal(IStoreDirectory folder, IStoreFile file)
    {
        _folder = folder;
        _file = file;
    }

    /// <summary>Bytes of the journal.</summary>
    internal long Length => Interlocked.Read(ref _end);

    /// <summary>Opens the journal, and makes one where there is none.</summary>
    /// <exception cref="InvalidDataException">It is damaged; the message says where.</exception>
    internal static GroupJournal Open(IStoreDirectory folder, out IReadOnlyList<JournalRecord> records)
    {
        folder.Remove(FreshName);
        bool isNew = !folder.List().Contains(FileName);
        GroupJournal journal = new(folder, isNew ? folder.Create(FileName) : folder.Open(FileName));
        try
        {
            folder.Flush(); // also an older name, whose flush may have failed or never come
            records = journal.ReadAll();
            return journal;
        }
        catch
        {
            journal.Dispose();
            throw;
        }
    }

    /// <summary>Reads what is there, whoever has it open; a torn end is left out.</summary>
    internal static IReadOnlyList<JournalRecord> Peek(IStoreDirectory folder)
    {
        if (!folder.List().Contains(FileName))
        {
            return [];
        }

        using IStoreFile file = folder.Open(FileName);
        byte[] bytes = new byte[file.Length];
        file.ReadAt(0, bytes);
        List<JournalRecord> records = [];
        for (int at = 0; TryFrame(bytes, at, out byte[]? body); at += FrameBytes + body.Length)
        {
            AddRecords(body, records);
        }

        return records;
    }

    /// <summary>Appends records; all of them are durable when it returns, or, at a crash, all or none.</summary>
    /// <exception cref="StoreFullException">The disk is full: they are not there, and all else is.</exception>
    /// <exception cref="IOException">
    /// Whether they are durable is unknown, and stays so until the next start: nothing more is taken.
    /// </exception>
    internal void Append(params ReadOnlySpan<JournalRecord> records)
    {
        byte[] bytes = EntryOf(records);
        lock (_lock)
        {
            if (_failure is not null)
            {
                throw new IOException(
                    $"The journal failed earlier ({_failure}), and accepts no writes until the server is restarted.");
            }

            try
            {
                Write(bytes);
                _file.Flush();
                _end += bytes.Length;
            }
            catch (IOException e) when (e is not StoreFullException)
            {
                _failure = e.Message;
                throw;
            }
        }
    }

    /// <summary>Nothing is forced yet: what a full disk took of an entry is taken back.</summary>
    private void Write(byte[] entry)
    {
        try
        {
            _file.WriteAt(_end, entry);
        }
        catch (IOException e) when (StoreFullException.Means(e))
        {
            _file.SetLength(_end);
            throw new StoreFullException($"The disk that holds '{_folder.Path}' is full. Free some space there.");
        }
    }

    /// <summary>Replaces all records by fewer that say the same.</summary>
    internal void Rewrite(ReadOnlySpan<JournalRecord> records)
    {
        List<byte> all = [];
        foreach (JournalRecord record in records)
        {
            all.AddRange(EntryOf([record]));
        }

        byte[] bytes = [.. all];
        lock (_lock)
        {
            IStoreFile fresh = _folder.Create(FreshName);
            try
            {
                fresh.WriteAt(0, bytes);
                fresh.Flush();
                _folder.Rename(FreshName, FileName);
            }
            catch
            {
                fresh.Dispose();
                throw;
            }

            _file.Dispose();
            _file = fresh;
            _end = bytes.Length;
            FlushName();
        }
    }

    public void Dispose() => _file.Dispose();

    /// <summary>Until the new name is durable, nothing that is appended behind it is.</summary>
    private void FlushName()
    {
        try
        {
            _folder.Flush();
        }
        catch (IOException e)
        {
            _failure = e.Message;
            throw;
        }
    }

    private List<JournalRecord> ReadAll()
    {
        byte[] bytes = new byte[_file.Length];
        _file.ReadAt(0, bytes);
        List<JournalRecord> records = [];
        int at = 0, last = 0;
        while (TryFrame(bytes, at, out byte[]? body))
        {
            AddRecords(body, records);
            last = at;
            at += FrameBytes + body.Length;
        }

        if (at < bytes.Length)
        {
            RefuseDamage(bytes, at);
            _file.SetLength(at);
        }

        if (bytes.Length > 0)
        {
            // After a failed flush, the last entry is only in the system's cache, and no later flush writes it.
            _file.WriteAt(last, bytes.AsSpan(last..at));
            _file.Flush();
        }

        _end = at;
        return records;
    }

    private void RefuseDamage(byte[] bytes, int torn)
    {
        for (int at = torn + 1; at < bytes.Length - FrameBytes; at++)
        {
            if (TryFrame(bytes, at, out byte[]? body) && body.Length > 0)
            {
                throw new InvalidDataException(
                    $"The journal in '{_folder.Path}' is damaged at byte {torn}, and continues at byte {at}. Restore "
                    + "the group's directory from a copy, or remove the group.");
            }
        }
    }

    private static bool TryFrame(
        byte[] bytes, int at, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out byte[]? body)
    {
        body = null;
        if (bytes.Length - at < FrameBytes)
        {
            return false;
        }

        uint length = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(at + 4));
        if (length is 0 or > RecordBytesMax || length > bytes.Length - at - FrameBytes
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(at))
                != Crc32C.Of(bytes.AsSpan(at + 4, 4 + (int)length)))
        {
            return false;
        }

        body = bytes[(at + FrameBytes)..(at + FrameBytes + (int)length)];
        return true;
    }

    private static void AddRecords(byte[] body, List<JournalRecord> records)
    {
        for (int at = 0; at < body.Length;)
        {
            int length = BinaryPrimitives.ReadInt32LittleEndian(body.AsSpan(at));
            records.Add(JournalCodec.Read(body[(at + 4)..(at + 4 + length)]));
            at += 4 + length;
        }
    }

    private static byte[] EntryOf(ReadOnlySpan<JournalRecord> records)
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        writer.Write(0L);
        foreach (JournalRecord record in records)
        {
            byte[] body = JournalCodec.ToBytes(record);
            writer.Write(body.Length);
            writer.Write(body);
        }

        writer.Flush();
        byte[] entry = bytes.ToArray();
        BinaryPrimitives.WriteUInt32LittleEndian(entry.AsSpan(4), (uint)(entry.Length - FrameBytes));
        BinaryPrimitives.WriteUInt32LittleEndian(entry, Crc32C.Of(entry.AsSpan(4)));
        return entry;
    }
}
