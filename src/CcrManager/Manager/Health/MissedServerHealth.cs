using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Health;

/// <summary>Reports the Servers that this node's transactions no longer find, at whichever node they were.</summary>
internal sealed class MissedServerHealth(
    NodeName self, KnownServers servers, ServerRegistry registry, PortHealth ports, TimeProvider time) : IHealthSource
{
    public string Subject => "the Servers that transactions need";

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        foreach (MissedServer server in servers.Missed())
        {
            long ageMs = time.NowMs() - server.SinceMs;
            if (ageMs < HealthLimits.LastingMs || HasOtherCause(server))
            {
                continue;
            }

            string failing = $"Transactions have failed for {HealthLimits.Age(ageMs)}, because";
            string where = server.Node.IsNone ? "" : $" It last ran at {server.Node}.";
            findings.Add(server.Name == KnownServers.LocationServer
                ? ProblemTable.ServerLost.Of(
                    "location", $"{failing} the node's Location Server is not connected. Start ccr-location.",
                    "ccrctl service status", ageMs)
                : ProblemTable.ServerLost.Of(
                    server.Name, $"{failing} the Server {server.Name} is not found.{where} {server.Error}",
                    findings.Ccrctl($"locate {ShellWord.Quoted(server.Name)}"), ageMs));
        }

        return Task.CompletedTask;
    }

    /// <summary>True if another check reports the Server, or if its node is away or has only just come back.</summary>
    private bool HasOtherCause(MissedServer server) => server.Node == self
        ? registry.Watched().Exists(one => one.Name == server.Name)
        : !server.Node.IsNone && ports.AnswersForMs(server.Node) < HealthLimits.LastingMs;
}
