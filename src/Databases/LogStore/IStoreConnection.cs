using System.Data.Common;

namespace Ccr.Resources.Databases;

/// <summary>A <see cref="StoreConnection"/>, or the simulator's stand-in for one.</summary>
internal interface IStoreConnection : IDisposable
{
    /// <inheritdoc cref="StoreConnection.IsDirect"/>
    bool IsDirect { get; }

    /// <inheritdoc cref="StoreConnection.Run"/>
    List<T> Run<T>(string statements, Func<DbDataReader, T> read, CancellationToken cancel, string? state = null);

    /// <inheritdoc cref="StoreConnection.TryWrite"/>
    bool TryWrite(StoreSql sql, BatchWrite write, CancellationToken cancel) =>
        Run(sql.Write(write), row => 0, cancel, write.State).Count > 0;

    /// <inheritdoc cref="StoreConnection.WriteReplicated"/>
    bool WriteReplicated(Func<bool> write, ServerState server, CancellationToken cancel) => write();

    /// <inheritdoc cref="StoreConnection.ReadOrigin"/>
    string ReadOrigin(CancellationToken cancel);
}
