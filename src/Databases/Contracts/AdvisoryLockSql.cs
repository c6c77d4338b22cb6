namespace Ccr.Databases.Contracts;

/// <summary>The statements with which a branch makes its advisory locks last.</summary>
/// <param name="Keep">Takes each lock of the session once more, for the transaction.</param>
/// <param name="Hold">Takes each lock of the program once more, for the session.</param>
/// <param name="Release">Releases the locks of the session. Those of the transaction stay.</param>
/// <param name="Find">
/// Returns a row if the session has a lock of the program. Its arguments are the process's tag, and whether the
/// transaction then counts as changed.
/// </param>
internal sealed record AdvisoryLockSql(string Keep, string Hold, string Release, Func<string?, bool, string> Find);
