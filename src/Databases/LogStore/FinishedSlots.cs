using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Databases;

/// <summary>
/// Answers the peers of slots that this process must not run, because the store may be a copy (ADR 0030). An owner that
/// frees a slot notes its epoch there. No later start can commit a transaction of that epoch or an earlier one. So the
/// note is true in every copy of the store.
/// </summary>
internal sealed class FinishedSlots(TimeProvider time)
{
    public const string StateName = "finished";

    private readonly ConcurrentDictionary<string, (string Version, ManagerIdentity Last)> _notes = [];
    private readonly ConcurrentDictionary<string, (long First, long Last)> _queries = [];

    /// <summary>If a peer keeps querying a slot for this long, the note is not enough for that peer.</summary>
    public TimeSpan AskLimit { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Returns the note for the slot's state. The first word is the format's version.</summary>
    public static string NoteOf(ManagerIdentity owner) => Convert.ToBase64String(
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"1 {owner.Log} {owner.Epoch}")));

    /// <summary>The start that the row's note names, or null.</summary>
    public static ManagerIdentity? NotedIn(SlotRow row) =>
        row.WordsOf(StateName) is ["1", string log, string epoch, ..] && log == row.Log.ToString()
        && uint.TryParse(epoch, CultureInfo.InvariantCulture, out uint number)
            ? row.Identity with { Epoch = number }
            : null;

    /// <summary>Takes the note from a row that is not trusted.</summary>
    public void Read(SlotRow row)
    {
        if (NotedIn(row) is { } last)
        {
            _notes[row.Node] = (row.Version, last);
        }
    }

    public ManagerIdentity? Of(string node) => _notes.GetValueOrDefault(node).Last;

    /// <summary>Records a peer's query about a slot. A peer repeats its query once a second.</summary>
    public void Asked(string node)
    {
        long now = time.GetTimestamp();
        _queries.AddOrUpdate(node, (now, now), (_, before) => (IsRecent(before.Last) ? before.First : now, now));
    }

    /// <summary>True if the slot has a note, and no peer keeps querying after it has received the note.</summary>
    public bool Suffices(SlotRow row) => _notes.GetValueOrDefault(row.Node).Version == row.Version
        && !(_queries.TryGetValue(row.Node, out (long First, long Last) asked) && IsRecent(asked.Last)
            && time.GetElapsedTime(asked.First, asked.Last) >= AskLimit);

    private bool IsRecent(long timestamp) => time.GetElapsedTime(timestamp) < AskLimit;
}
