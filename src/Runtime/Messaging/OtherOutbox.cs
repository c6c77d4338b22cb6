using System.Data.Common;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>
/// Reports the messages that another version of the application has in another of this program's databases. It only
/// reads, and only for a health report.
/// </summary>
internal sealed class OtherOutbox(MessageDatabase database, string application)
{
    /// <summary>
    /// How long a missing outbox is cached. Most databases never have one, and need no query for each report.
    /// </summary>
    private const int AbsentCacheMs = 60_000;

    private readonly OutboxTable _table = new(database.Statements, application);
    private readonly Probe<List<OutboxGroup>> _probe = new(DatabaseLimits.Patience, database.Time);
    private long _absentUntilMs;

    public MessageDatabase Database => database;

    public async Task CheckAsync(HealthFindings findings, CancellationToken cancel)
    {
        if (database.Time.NowMs() >= Volatile.Read(ref _absentUntilMs)
            && await _probe.AskAsync(ReadAsync, cancel).ConfigureAwait(false) is [_, ..] groups)
        {
            OutboxHealth.Report(
                findings, database.Name, database.Statements,
                new OutboxCounts(groups.Sum(one => one.Count), groups.Max(one => one.OldestAgeMs), 0, 0, 0),
                "This version has its outbox in another database, and does not send them. Run a replica with "
                + $"AddOutbox(\"{database.Name}\") until they are sent");
        }
    }

    private async Task<List<OutboxGroup>> ReadAsync(CancellationToken cancel)
    {
        try
        {
            return await database.UseDetachedAsync(
                async connection =>
                    await database.Statements.OutboxTables.ExistAsync(connection, cancel).ConfigureAwait(false)
                        ? await _table.GroupsAsync(connection, cancel).ConfigureAwait(false)
                        : Absent(),
                cancel).ConfigureAwait(false);
        }
        catch (DbException e) when (database.Kind.Store!.IsMissing(e) || e.SqlState is "42501" or "42000")
        {
            return Absent(); // tables that this user may not read are another application's
        }
    }

    private List<OutboxGroup> Absent()
    {
        Volatile.Write(ref _absentUntilMs, database.Time.NowMs() + AbsentCacheMs);
        return [];
    }
}
