using FirebirdSql.Data.FirebirdClient;

namespace Ccr.DatabaseConformance;

/// <summary>
/// Firebird 3 or later, for AddDatabase. It is also the example of an engine that a user adds. At the level
/// Serializable, Firebird locks whole tables, so concurrent transactions need another level.
/// </summary>
public sealed class FirebirdDialect : DecisionDialect
{
    /// <summary>Tells the conformance suite which driver to use. AddDatabase does not need it.</summary>
    public static DbProviderFactory Driver => FirebirdClientFactory.Instance;

    public override string Product => "Firebird";

    public override string TransactionIdQuery => "SELECT CURRENT_TRANSACTION FROM RDB$DATABASE";

    public override async Task<string?> CheckAsync(DbConnection connection, CancellationToken cancellation)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = "SELECT MON$FORCED_WRITES FROM MON$DATABASE";
        return await command.ExecuteScalarAsync(cancellation) is (short)1
            ? null
            : "Forced writes are off, so a power failure can undo a commit: run gfix -write sync.";
    }
}
