namespace Ccr.Client;

/// <summary>
/// Rejects a write in a TransactionScope that a service's handler has created outside RunAsync. Joining the caller
/// would be wrong for RequiresNew, and a commit of its own would be wrong for Required (ADR 0043).
/// </summary>
internal static class ScopeInHandler
{
    public const string Remedy =
        "To join the caller's transaction, remove the scope, or put RunAsync around the scope. If you want a separate "
        + "transaction, put CcrAmbient.EnterNothing() around it.";

    public static bool IsOpen => TransactionContext.Request is not null && TransactionContext.IsInUnclearScope;

    /// <param name="target">The database or service.</param>
    /// <exception cref="InvalidOperationException">The running code is in such a scope.</exception>
    public static void Check(string target)
    {
        if (IsOpen)
        {
            throw new InvalidOperationException(MessageFor(target));
        }
    }

    public static string MessageFor(string target) =>
        $"The work at {target} is rejected: it is in a TransactionScope that a service's handler has created outside "
        + $"RunAsync, and that scope is not part of the caller's transaction. {Remedy}";
}
