using Ccr.CcrManager.Operator;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Health;

/// <summary>Reports transactions that keep a lock that others have failed on. A long one alone is fine.</summary>
internal sealed class BlockerHealth(ServerLocks locks) : IHealthSource
{
    public string Subject => "the locks";

    public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        foreach (IGrouping<string, Blocker> atServer in (await locks.BlockersAsync(cancellation).ConfigureAwait(false))
            .Where(one => one.FailedForMs >= HealthLimits.LastingMs).GroupBy(one => one.Server))
        {
            (Blocker oldest, int count) = (atServer.MaxBy(one => one.FailedForMs)!, atServer.Count());
            string id = ShellWord.Quoted($"{oldest.Action}");
            string cause = $"The transaction {oldest.Action} holds the lock of '{Printable.Of(oldest.Name)}' at "
                + $"{oldest.Server}. Requests that have failed on its locks in {HealthLimits.Age(oldest.FailedForMs)}: "
                + $"{oldest.Failed}. If its program hangs, end it with 'ccrctl rollback {id}'."
                + (count > 1 ? $" It is the oldest of {count}." : "");
            HealthProblem problem =
                ProblemTable.Blocker.Of(atServer.Key, cause, findings.Ccrctl($"show {id}"), oldest.FailedForMs);
            findings.Add(problem with { Count = count });
        }
    }
}
