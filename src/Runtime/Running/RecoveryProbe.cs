using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;

namespace Ccr;

/// <summary>
/// Checks whether the manager can reach a database. The manager has its own connections, and may fail where the
/// application does not.
/// </summary>
internal static class RecoveryProbe
{
    /// <summary>Returns null if the manager can reach the database, and otherwise the reason.</summary>
    /// <exception cref="Client.CcrRefusedException">This user may not send the request.</exception>
    /// <exception cref="IOException">The manager is unreachable.</exception>
    public static async Task<string?> WhyNotAsync(RunningParts parts, string database, CancellationToken cancellation)
    {
        Accomplished response = await parts.Questions.AskAsync<Accomplished, ScanDatabases>(
            reference => new ScanDatabases(reference) { Database = database }, cancellation).ConfigureAwait(false);
        string name = WirePhrases.About(database), head = $"{name}{NodeDatabases.NotScanned} ";
        string line = response.Text.Split('\n').FirstOrDefault(one => one.StartsWith(name, StringComparison.Ordinal))
            ?? head + DatabaseHealth.NotServed;
        return line.StartsWith(head, StringComparison.Ordinal) ? line[head.Length..] : null;
    }

    /// <summary>Builds the message with the reason, its consequence, and advice.</summary>
    public static string Explain(RunningParts parts, string database, string why) =>
        $"The application can reach the database {database}, but recovery cannot, so a crash would leave rows "
            + $"locked there. {Printable.Clause(why)}. " + (!parts.IsEmbedded
                ? "The node connects with the connection string alone, without the application's data source settings."
                : $"The manager needs up to {DatabaseLimits.ConnectionsMax + 1} connections of its own.");
}
