using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Health;

/// <summary>Collects the reports of the file Server and of ARTEMIS groups, and reports dead ones.</summary>
internal sealed class ServerHealth(ServerRegistry servers) : IHealthSource
{
    /// <summary>A group that has failed over or was deleted never comes back. A file Server has to.</summary>
    private const int MissedForMs = 3_600_000;

    public string Subject => "the Servers";

    public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        await Task.WhenAll(servers.Reporting().Select(one => AskAsync(findings, one.Name, one.Health, cancellation)))
            .ConfigureAwait(false);
        foreach ((string name, string kind, long ageMs) in servers.Lost())
        {
            if (kind == "files" || ageMs < MissedForMs)
            {
                findings.Add(new HealthProblem(
                    ProblemKinds.ServerLost, HealthLevel.Critical, name,
                    $"The Server {name} ({kind}) ended unexpectedly {HealthLimits.Age(ageMs)} ago.",
                    findings.Ccrctl("status"))
                {
                    AgeMs = ageMs,
                });
            }
        }
    }

    private static async Task AskAsync(
        HealthFindings findings, string name, SessionHealth server, CancellationToken cancellation)
    {
        try
        {
            if (await server.AskAsync(cancellation).ConfigureAwait(false) is { } report)
            {
                findings.Include(report);
            }
        }
        catch (TimeoutException)
        {
            findings.Failed(name, $"The Server {name} is connected, but does not answer.");
        }
    }
}
