using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Nodes;

/// <summary>What the health report says about a node's databases, for status, list and databases.</summary>
/// <param name="report">Null if the node has no databases.</param>
internal sealed class DatabaseStates(NodeHealth? report)
{
    public const string KindHead = "database/", NoAnswer = "does not answer";

    /// <summary>Databases that do not answer, and branches that stay prepared.</summary>
    public HealthProblem[] Problems { get; } =
    [
        .. (report?.Problems ?? []).Where(one => one.Kind
            is ProblemKinds.DatabaseUnreachable or ProblemKinds.PreparedBranches or ProblemKinds.OrphanedBranches),
    ];

    public static bool IsDatabase(ServerStatus server) => server.Kind.StartsWith(KindHead, StringComparison.Ordinal);

    public static async Task<DatabaseStates> OfAsync(
        OperatorClient manager, Status? status, CancellationToken cancellation) => new(
        (status ?? await manager.StatusAsync(cancellation)).Servers.Any(IsDatabase)
            ? await manager.HealthAsync(cancellation)
            : null);

    /// <summary>Null if that is unknown.</summary>
    public bool? Answers(string database) =>
        report?.Readings.FirstOrDefault(one => one.Name == ReadingNames.DatabaseUp && one.Subject == database) is { } up
            ? up.Value != 0
            : null;

    public void Remark(Terminal terminal) =>
        Array.ForEach(Problems, one => terminal.Remark($"{one.Cause} Run: {one.Command}"));
}
