namespace Ccr.Resources.Databases;

/// <summary>A slot that stores the list of its log's databases, in its store's format.</summary>
internal interface IDatabaseSlot
{
    /// <summary>The log is that of a lost node, and the connection strings are this node's (ADR 0027).</summary>
    bool IsOfOtherNode => false;

    /// <exception cref="IOException">The list cannot be read.</exception>
    DatabaseRegistry OpenRegistry(DatabasesOptions options);
}
