using System.Data.Common;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>A kind of database: this row, and its dialect, are all that a node has to know of it.</summary>
/// <param name="Name">What registrations call it: "postgresql".</param>
/// <param name="Dialect">Its words.</param>
public sealed record DatabaseKind(string Name, XaDialect Dialect)
{
    /// <summary>Other names that people use for it; the first is suggested where a name is misspelt.</summary>
    public IReadOnlyList<string> OtherNames { get; init; } = [];

    /// <summary>
    /// The driver of those registrations that name none, unless <see cref="DatabasesOptions.Drivers"/> has another one.
    /// </summary>
    public DbProviderFactory? Driver { get; init; }

    /// <summary>Takes a connection, the log, and the mark of this start. Null: it has no named locks.</summary>
    internal Func<DbConnection, LogIdentity, string, ILogLocks>? LogLocks { get; init; }

    /// <summary>Reads its table of decisions; null: it has none.</summary>
    internal DecisionRows? Rows { get; init; }

    /// <summary>The statements of a log store (ADR 0021); null: it cannot hold one.</summary>
    internal StoreSql? Store { get; init; }

    /// <summary>The statements of the inbox and the outbox (ADR 0034); null: it cannot hold them.</summary>
    internal MessageSql? Messages { get; init; }

    /// <summary>The statements for transactions without the store (ADR 0031).</summary>
    internal StandaloneSql? Standalone { get; init; }

    /// <summary>The statements that pause commits for a snapshot (ADR 0039); null: it supports none.</summary>
    internal SnapshotSql? Snapshots { get; init; }
}
