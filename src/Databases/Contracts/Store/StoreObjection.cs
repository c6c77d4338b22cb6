namespace Ccr.Resources.Databases;

internal enum StoreObjectionKind
{
    /// <summary>The user lacks a right. The detail has the statement that grants it.</summary>
    Denied,
    ReadOnly,
    Published,
    NotDurable,
    NoDatabase,
}

/// <summary>Why a database should not get the store unless the program names it.</summary>
internal sealed record StoreObjection(StoreObjectionKind Kind, string Detail = "")
{
    public override string ToString() => Kind switch
    {
        StoreObjectionKind.ReadOnly => "Its sessions are read-only.",
        StoreObjectionKind.Published =>
            "It would publish the tables ccr.slots and ccr.log, which stops subscribers that lack them.",
        StoreObjectionKind.NotDurable =>
            "A crash could lose a commit: set innodb_flush_log_at_trx_commit=1, and sync_binlog=1.",
        StoreObjectionKind.NoDatabase => "Its connection string names no database.",
        _ => Detail,
    };
}
