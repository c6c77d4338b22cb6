using System.Security.Cryptography;

namespace Ccr.Resources.Xa;

/// <summary>The <see cref="StandbyGap"/> of this process in one database, while it has one.</summary>
internal sealed class OwnGap(XaDatabase database, GapTables tables)
{
    private readonly Lock _lock = new();
    private readonly List<Entry> _entries = [];

    public bool Exists
    {
        get
        {
            lock (_lock)
            {
                return _entries.Count > 0;
            }
        }
    }

    /// <summary>Returns when a write that a standby lacks is covered by a stored gap. It never throws.</summary>
    public Task CoverAsync(Reign reign, string life, long position)
    {
        lock (_lock)
        {
            if (_entries.Find(one => one.Reign == reign && one.Life == life) is not { } entry)
            {
                StandbyGap gap = StandbyGap.Open(
                    database.Name, reign.Timeline, database.Time.GetUtcNow(), position,
                    RandomNumberGenerator.GetBytes(1)[0]);
                Task written = tables.ChangeAsync(database, [gap], [], CancellationToken.None);
                _entries.Add(entry = new(gap, reign, life, database.Standbys!.Latest!.Forgotten, written));
            }

            entry.Last = Math.Max(entry.Last, position);
            return entry.Written;
        }
    }

    /// <summary>Ends the gaps that are over, and writes the others again if they are missing.</summary>
    /// <param name="stored">The stored gaps of all processes.</param>
    /// <param name="view">A reading that is newer than that list.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <returns>The stored gaps of the other processes.</returns>
    public async Task<StandbyGap[]> UpdateAsync(StandbyGap[] stored, StandbyWatch.View view, CancellationToken cancel)
    {
        List<StandbyGap> added = [], deleted = [];
        StandbyGap[] others;
        lock (_lock)
        {
            others = [.. stored.Except(_entries.Select(one => one.Gap))];
            foreach (Entry entry in _entries.FindAll(one => one.Written.IsCompleted))
            {
                // After a failover this process knows its lost commits exactly, and reports them itself.
                bool isSame = entry.Reign == view.Reign;
                if (isSame ? view.Confirmed >= entry.Last : database.Standbys!.Ended.FindLoss() is null)
                {
                    _entries.Remove(entry);
                    deleted.Add(entry.Gap);

                    // A standby that counts as removed has not caught up, and may still be promoted.
                    bool isRemoved = isSame && view.Forgotten != entry.Forgotten;
                    added.AddRange(isRemoved ? [entry.Gap.ClosedAt(entry.Last)] : []);
                }
                else if (!stored.Contains(entry.Gap))
                {
                    // A process that does not know the standby may have closed it.
                    added.Add(entry.Gap);
                    deleted.AddRange(others.Where(one => !one.IsOpen && one with { End = entry.Gap.End } == entry.Gap));
                }
            }
        }

        await tables.ChangeAsync(database, [.. added], [.. deleted], cancel).ConfigureAwait(false);
        return others;
    }

    private sealed record Entry(StandbyGap Gap, Reign Reign, string Life, int Forgotten, Task Written)
    {
        /// <summary>A position behind the last commit that went on without a standby.</summary>
        public long Last { get; set; }
    }
}
