using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;

namespace Ccr;

/// <summary>Asks whether the manager can reach a database. It has its own connections, and may fail alone.</summary>
internal static class RecoveryProbe
{
    /// <summary>Null when it can; otherwise the reason.</summary>
    /// <exception cref="Client.CcrRefusedException">This user may not ask.</exception>
    /// <exception cref="IOException">The manager cannot be asked.</exception>
    public static async Task<string?> WhyNotAsync(RunningParts parts, string database, CancellationToken cancellation)
    {
        // An older manager ignores the name, and answers with a line for each of its databases.
        Accomplished answer = await parts.Questions.AskAsync<Accomplished, ScanDatabases>(
            reference => new ScanDatabases(reference) { Database = database }, cancellation).ConfigureAwait(false);
        string name = WirePhrases.About(database), head = $"{name}{NodeDatabases.NotScanned} ";
        string line = answer.Text.Split('\n').FirstOrDefault(one => one.StartsWith(name, StringComparison.Ordinal))
            ?? head + DatabaseHealth.NotServed;
        return line.StartsWith(head, StringComparison.Ordinal) ? line[head.Length..] : null;
    }

    /// <summary>The reason with its consequence, and what to do.</summary>
    public static string Explain(RunningParts parts, string database, string why) =>
        $"The application can reach the database {database}, but recovery cannot, so a crash would leave rows "
            + $"locked there. {Printable.Clause(why)}. " + (!parts.IsEmbedded
                ? "The node connects with the connection string alone, without the application's data source settings."
                : $"The manager needs up to {DatabaseLimits.ConnectionsMax + 1} connections of its own.");
}
