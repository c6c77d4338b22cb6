using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// Sends statements that prepare, decide or commit, by the rules of <see cref="CommitWait"/>. The dialect builds each
/// list once. <see cref="NpgsqlSession"/> sends it as simple queries, and <see cref="CommandSender"/> through ADO.NET.
/// </summary>
internal abstract class CommitSender
{
    /// <summary>The columns of the last statements' rows, as far as they have arrived. Valid after an error.</summary>
    public List<string?> Values { get => field ??= []; protected set; }

    /// <summary>The start time of the connection's server, or 0 if it has to be read.</summary>
    public long Life { get; set; }

    /// <summary>Sends the statements in one round trip, and throws the first error.</summary>
    /// <param name="connection">The open connection for which this sender was chosen.</param>
    /// <param name="statements">
    /// The statements. Together they must fit into the smallest buffer of Npgsql, which has 4 KiB.
    /// </param>
    /// <param name="oneByOne">
    /// True if each statement gets its own response, and runs even after an earlier one has failed.
    /// </param>
    /// <param name="use">How the driver is called.</param>
    /// <param name="cancel">Ends the wait, and closes the connection.</param>
    public abstract ValueTask SendAsync(
        DbConnection connection, ReadOnlySpan<CommitStatement> statements, bool oneByOne, DriverUse use,
        CancellationToken cancel);
}
