using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Health;

/// <summary>Reports failed takeovers, and the problems of the logs that this process has taken over (SEM-17).</summary>
internal sealed class AdoptionHealth(Adoption adoption) : IHealthSource
{
    public string Subject => "the logs that were taken over";

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        foreach ((string node, string reason) in adoption.Failing)
        {
            findings.Add(ProblemTable.TakeoverFailed.Of(
                node, $"The log of {node} cannot be recovered. {reason}", findings.Ccrctl("orphans")));
        }

        return Task.WhenAll(adoption.Adopted.Select(async adopted =>
        {
            NodeHealth report = await adopted.Runtime.Health.RefreshAsync(cancellation).ConfigureAwait(false);
            if (adoption.Adopted.Contains(adopted)) // the log may have been released meanwhile
            {
                findings.Include(report with { Problems = [.. report.Problems.Select(OfAnotherLog)] });
            }
        }));
    }

    /// <summary>Another log's trouble does not keep this process from taking transactions.</summary>
    private static HealthProblem OfAnotherLog(HealthProblem problem) => ProblemKinds.RefusesTransactions(problem.Kind)
        ? problem with { Kind = ProblemKinds.TakeoverFailed, Subject = problem.Node }
        : problem;
}
