using System.Collections.Concurrent;
using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Contracts.Standbys;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Proofs;

/// <summary>
/// Reads and writes the stamps and proofs in the decision tables of an application. A database that fails is skipped,
/// so that its outage is not that of the others.
/// </summary>
/// <param name="connect">Connects without the application's pool, which must wait for a migration.</param>
/// <param name="time">The clock.</param>
internal sealed class ProofTables(Func<XaDatabase, CancellationToken, Task<DbConnection>> connect, TimeProvider time)
{
    /// <summary>The commits that wait for a write may have all sessions of a pooler.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(4);

    /// <summary>A database without a usable table is checked again after this time. Tenants are many.</summary>
    private const int NoTableMs = 60_000, TenantNoTableMs = 600_000;

    /// <summary>The gaps of release 0.7.0, the names of tenants, and the proofs.</summary>
    private static readonly (Guid, Guid) Held =
        (new("63673100-0000-0000-0000-000000000000"), new("637031ff-ffff-ffff-ffff-ffffffffffff"));

    private readonly ConcurrentDictionary<XaDatabase, Table> _tables = [];

    /// <summary>Returns the rows that a database holds for other ones, or null if it has not answered.</summary>
    public async Task<Guid[]?> ReadHeldAsync(XaDatabase holder, CancellationToken cancel)
    {
        List<Guid> keys = [];
        IDecisionStore store = holder.Decider.Store;
        bool hasAnswered = await TryUseAsync(
            holder,
            async (connection, limit) => keys = await store.MayReadAsync(connection, limit).ConfigureAwait(false)
                ? await store.ReadKeysAsync(connection, Held, limit).ConfigureAwait(false)
                : [],
            cancel).ConfigureAwait(false);
        return !hasAnswered ? null : [.. keys.Where(
            key => CommitProof.PrefixOf(key) is CommitProof.ProofPrefix or TenantNames.Prefix or StandbyGap.Prefix)];
    }

    /// <summary>Returns true if the change is stored.</summary>
    /// <param name="holder">The database.</param>
    /// <param name="added">The rows to add.</param>
    /// <param name="deleted">The rows to delete.</param>
    /// <param name="isNeeded">A standby is left out, so the table is created even where no decision needs it.</param>
    public Task<bool> ChangeAsync(XaDatabase holder, Guid[] added, Guid[] deleted, bool isNeeded = false) =>
        added.Length + deleted.Length == 0 ? Task.FromResult(true) : TryWriteAsync(
            holder, isNeeded,
            (connection, limit) => holder.Decider.Store.ChangeKeysAsync(connection, added, deleted, limit));

    /// <summary>
    /// Runs work that needs the table. While a database leaves such work unanswered, no caller waits for it, and one
    /// attempt at a time goes on in the background.
    /// </summary>
    public async Task<bool> TryWriteAsync(
        XaDatabase database, bool isNeeded, Func<DbConnection, CancellationToken, Task> work)
    {
        Table table = _tables.GetOrAdd(database, static _ => new());
        if (table.IsMissing(time.NowMs(), isNeeded) || !table.Unanswered.IsCompleted)
        {
            return false;
        }

        (bool hasWritten, long beganMs) = (false, time.NowMs());
        Task attempt = AttemptAsync();
        if (table.HasHung)
        {
            table.Unanswered = attempt;
            return false;
        }

        await attempt.ConfigureAwait(false);
        return hasWritten;

        async Task AttemptAsync()
        {
            bool isDone = await TryUseAsync(database, WriteAsync, CancellationToken.None).ConfigureAwait(false);
            hasWritten &= isDone;
            table.Exists = hasWritten;
            table.HasHung = !isDone && time.NowMs() - beganMs >= WaitMax.TotalMilliseconds / 2;
        }

        // Only the application's own role may create the table, and then own it.
        async Task WriteAsync(DbConnection connection, CancellationToken limit)
        {
            bool mayCreate = database.HasBegun && (isNeeded || database.Decider.MayCreateTable);
            if (table.Exists
                || await database.Decider.Store.ProvideForMarksAsync(connection, mayCreate).ConfigureAwait(false))
            {
                await work(connection, limit).ConfigureAwait(false);
                hasWritten = true;
            }
            else if (database.HasBegun)
            {
                int forMs = database.IsTenant && !isNeeded ? TenantNoTableMs : NoTableMs;
                (table.MissingUntilMs, table.WasNeeded) = (time.NowMs() + forMs, isNeeded);
            }
        }
    }

    /// <summary>Returns false if the work has failed, or has not ended in time.</summary>
    public async Task<bool> TryUseAsync(
        XaDatabase database, Func<DbConnection, CancellationToken, Task> work, CancellationToken cancel)
    {
        bool isPooled = database.HasBegun || database.IsTenant;
        Task use = DetachedTask.Run(async () =>
        {
            using Deadline limit = new(WaitMax, time, cancel);
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            DbConnection connection =
                await (isPooled ? database.Decider.ConnectAsync() : connect(database, limit.Token))
                    .ConfigureAwait(false);
            await using (connection.ConfigureAwait(false))
            {
                await work(connection, limit.Token).ConfigureAwait(false);
            }
        });
        await use.WaitAsync(WaitMax, time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return use.IsCompletedSuccessfully;
    }

    /// <summary>What the last attempts have shown. An old value only costs or saves one attempt.</summary>
    private sealed class Table
    {
        public bool Exists { get; set; }

        public bool HasHung { get; set; }

        public Task Unanswered { get; set; } = Task.CompletedTask;

        public long MissingUntilMs { get; set; } = long.MinValue;

        public bool WasNeeded { get; set; }

        public bool IsMissing(long nowMs, bool isNeeded) => nowMs < MissingUntilMs && (WasNeeded || !isNeeded);
    }
}
