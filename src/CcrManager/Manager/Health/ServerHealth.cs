using Ccr.CcrManager.Sessions;
using Ccr.Client;

namespace Ccr.CcrManager.Health;

/// <summary>Collects the reports of the file Server and of ARTEMIS groups, and reports dead ones.</summary>
internal sealed class ServerHealth(ServerRegistry servers, NodeLayout layout) : IHealthSource
{
    /// <summary>
    /// How long a lost ARTEMIS group is reported. After a failover or a deletion, it never comes back.
    /// </summary>
    private const int MissedForMs = 3_600_000;

    public string Subject => "the Servers";

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        // A file Server writes the file "manager" when it first connects. After a restart, the manager has no other
        // sign that the node had one.
        if (servers.AbsentMs("files") is >= HealthLimits.PreparedMs and long ageMs
            && File.Exists(Path.Combine(layout.FilesStateDirectory, "manager")))
        {
            findings.Add(ProblemTable.FileServerAbsent.Of(
                "files", $"This node has had a file Server, and none has been connected for {HealthLimits.Age(ageMs)}.",
                findings.Ccrctl("status"), ageMs));
        }

        return Task.WhenAll(servers.Watched().Select(one => CheckAsync(findings, one, cancellation)));
    }

    private static async Task CheckAsync(HealthFindings findings, WatchedServer server, CancellationToken cancellation)
    {
        try
        {
            if (server.Health is null)
            {
                AddLost(findings, server, server.LostForMs);
            }
            else if (await server.Health.AskAsync(cancellation).ConfigureAwait(false) is { } report)
            {
                findings.Include(report);
            }
            else if (!server.Health.IsLeaving)
            {
                AddLost(findings, server, 0);
            }
        }
        catch (TimeoutException)
        {
            findings.Failed(server.Name, $"The Server {server.Name} is connected, but does not answer.");
        }
    }

    private static void AddLost(HealthFindings findings, WatchedServer server, long ageMs)
    {
        if (server.Kind == "files" || ageMs < MissedForMs)
        {
            findings.Add(ProblemTable.ServerLost.Of(
                server.Name,
                $"The Server {server.Name} ({server.Kind}) ended unexpectedly {HealthLimits.Age(ageMs)} ago.",
                findings.Ccrctl("status"), ageMs));
        }
    }
}

/// <summary>A connected Server with its health source, or a lost Server with the time since its loss.</summary>
internal sealed record WatchedServer(string Name, string Kind, SessionHealth? Health, long LostForMs);
