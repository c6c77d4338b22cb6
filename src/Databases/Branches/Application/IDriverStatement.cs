using System.Data;
using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// The driver's side of a command or batch. The abstract members have the names that DbCommand and DbBatch use, because
/// <see cref="DriverSubclass"/> matches them by name.
/// </summary>
internal interface IDriverStatement
{
    /// <summary>Sets the session and transaction of the next execution.</summary>
    void Use(StatementRoute route)
    {
    }

    void Cancel();

    int ExecuteNonQuery();

    Task<int> ExecuteNonQueryAsync(CancellationToken cancellation);

    object? ExecuteScalar();

    Task<object?> ExecuteScalarAsync(CancellationToken cancellation);

    void Prepare();

    Task PrepareAsync(CancellationToken cancellation);

    DbDataReader ExecuteDbDataReader(CommandBehavior behavior);

    Task<DbDataReader> ExecuteDbDataReaderAsync(CommandBehavior behavior, CancellationToken cancellation);
}
