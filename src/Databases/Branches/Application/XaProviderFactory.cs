using System.Data.Common;
using System.Runtime.CompilerServices;

namespace Ccr.Resources.Xa;

/// <summary>The driver's factory, with commands and batches that take a managed connection too.</summary>
internal sealed class XaProviderFactory(DbProviderFactory driver) : DbProviderFactory
{
    private static readonly ConditionalWeakTable<DbProviderFactory, XaProviderFactory> Known = [];

    /// <inheritdoc/>
    public override bool CanCreateBatch => driver.CanCreateBatch;

    /// <inheritdoc/>
    public override bool CanCreateCommandBuilder => driver.CanCreateCommandBuilder;

    /// <inheritdoc/>
    public override bool CanCreateDataAdapter => driver.CanCreateDataAdapter;

    /// <summary>Returns the factory for a session's driver.</summary>
    public static DbProviderFactory? Of(DbConnection session) =>
        DbProviderFactories.GetFactory(session) is not { } driver ? null
        : Known.GetValue(driver, static one => new XaProviderFactory(one));

    /// <inheritdoc/>
    public override DbCommand? CreateCommand() =>
        driver.CreateCommand() is { } command ? new XaCommand(owner: null, command) : null;

    /// <inheritdoc/>
    public override DbBatch CreateBatch() => new XaBatch(owner: null, driver.CreateBatch());

    /// <inheritdoc/>
    public override DbBatchCommand CreateBatchCommand() => driver.CreateBatchCommand();

    /// <inheritdoc/>
    public override DbCommandBuilder? CreateCommandBuilder() => driver.CreateCommandBuilder();

    /// <inheritdoc/>
    public override DbConnection? CreateConnection() => driver.CreateConnection();

    /// <inheritdoc/>
    public override DbConnectionStringBuilder? CreateConnectionStringBuilder() =>
        driver.CreateConnectionStringBuilder();

    /// <inheritdoc/>
    public override DbDataAdapter? CreateDataAdapter() => driver.CreateDataAdapter();

    /// <inheritdoc/>
    public override DbDataSource CreateDataSource(string connectionString) =>
        driver.CreateDataSource(connectionString);

    /// <inheritdoc/>
    public override DbParameter? CreateParameter() => driver.CreateParameter();
}
