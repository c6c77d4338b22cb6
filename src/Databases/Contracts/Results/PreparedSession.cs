namespace Ccr.Resources.Xa;

/// <summary>The state of the session that has prepared a branch, as far as the second phase depends on it.</summary>
/// <param name="IsPinned">An empty transaction is open, so that a pooler keeps the session for this connection.</param>
/// <param name="HasOtherRole">The branch belongs to another role than the login.</param>
/// <param name="MayMissStandbys">
/// The server has synchronous standbys, and a success in this session may not mean that they have the statement.
/// </param>
internal readonly record struct PreparedSession(bool IsPinned, bool HasOtherRole, bool MayMissStandbys)
{
    /// <summary>The session hints of the branch's database. Null in recovery.</summary>
    public SessionHints? Hints { get; init; }
}
