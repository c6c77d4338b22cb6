using System.Formats.Asn1;
using Ccr.AtomicActions;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;

namespace Ccr.Ccrctl.Store;

/// <summary>A slot and its log, as they were at one moment (ADR 0021).</summary>
internal sealed class StoredSlot
{
    private readonly List<(long Position, LogRecord Record)> _records = [];
    private readonly List<LogContent> _live = [];

    /// <param name="application">The start of the slot's name.</param>
    /// <param name="row">With its details.</param>
    /// <param name="batches">From the last snapshot on, in order.</param>
    public StoredSlot(string application, SlotRow row, List<(long Position, byte[] Batch)> batches)
    {
        (Application, Row) = (application, row);
        if (!row.IsUsable)
        {
            return;
        }

        NextReserved = batches.Find(one => one.Batch.Length == 0).Position;
        Damage = batches.Select(one => Read(one.Position, one.Batch)).FirstOrDefault(damage => damage is not null);
        bool isComplete = row.FirstPosition == 0
            || (batches.Count == row.Position - row.FirstPosition + 1 && batches[^1].Position == row.Position);
        Damage ??= isComplete ? null : $"some of the batches {row.FirstPosition} to {row.Position} are missing";
        LiveRecords live = new();
        _records.ForEach(one => live.Apply(one.Record.Content));
        _live = live.Snapshot();
        Unfinished = [.. _live.Select(content => StoredAction.Of(row.Node, content)).OfType<StoredAction>()];
    }

    public string Application { get; }

    public SlotRow Row { get; }

    /// <summary>The first empty batch, or 0. The owner can fill it without a change of the row.</summary>
    public long NextReserved { get; }

    /// <summary>The records before any damage, each with the number of its batch.</summary>
    public IReadOnlyList<(long Position, LogRecord Record)> Records => _records;

    /// <summary>Oldest first. It is complete only where <see cref="Unread"/> is null.</summary>
    public IReadOnlyList<StoredAction> Unfinished { get; } = [];

    public SlotRecords Log => new(Row, Unread is null ? _live : null);

    /// <summary>Those of a slot in etcd. A slot in a database has them in its row.</summary>
    public IReadOnlyList<DatabaseDefinition> Databases { get; init; } = [];

    public string? Damage { get; }

    /// <summary>Why the log was not read to its end, or null.</summary>
    public string? Unread => !Row.IsUsable ? $"it has the format {Row.Format}, which this ccrctl cannot read"
        : Damage is null ? null
        : $"its log is damaged: {Damage}";

    /// <summary>What a reader of the log has to know, or null.</summary>
    public string? Note => Unread ?? Row.Origin switch
    {
        SlotRow.OldCopy => "it is marked as an old copy, so commit records may be missing",
        SlotRow.Damaged => "it is marked as damaged, and is not recovered",
        _ => null,
    };

    /// <summary>A log that was not read is never a success.</summary>
    public static int ExitCodeOf(IReadOnlyList<StoredSlot> slots) =>
        slots.Any(one => one.Damage is not null) ? ExitCodes.Damage
        : slots.Any(one => one.Unread is not null) ? ExitCodes.Refused
        : ExitCodes.Done;

    public static IEnumerable<string> NotesOf(IEnumerable<StoredSlot> slots) =>
        slots.Where(one => one.Note is not null).Select(one => $"{one.Row.Node}: {one.Note}.");

    /// <summary>Returns the damage, or null.</summary>
    private string? Read(long position, ReadOnlySpan<byte> batch)
    {
        for (int size; !batch.IsEmpty; batch = batch[size..])
        {
            if (!AsnDecoder.TryReadEncodedValue(batch, AsnEncodingRules.BER, out _, out _, out _, out size)
                || LogRecord.Decode(batch[..size], Row.Log, out _) is not { } record)
            {
                return $"a record of batch {position} cannot be read";
            }

            if (_records is [.., var last] ? record.Sequence != last.Record.Sequence + 1
                : record.Content is not EpochRecord)
            {
                return $"records before number {record.Sequence} are missing";
            }

            _records.Add((position, record));
        }

        return null;
    }
}
