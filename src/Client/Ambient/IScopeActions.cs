using System.Transactions;

namespace Ccr.Client;

/// <summary>Maps .NET's transactions to Ccr's. The implementation is AmbientScopes in Ccr.Runtime.</summary>
internal interface IScopeActions
{
    /// <summary>The action of a scope, which is begun if necessary. Null if Ccr is not running.</summary>
    /// <param name="scope">The scope's transaction.</param>
    /// <param name="database">The XaDatabase to be used. It selects one of several runtimes in a process.</param>
    AtomicAction? Join(Transaction scope, object? database);

    /// <summary>The action of a scope, or null if Ccr has not joined that scope.</summary>
    AtomicAction? Find(Transaction scope);

    /// <summary>The same, but it also finds the action of a RunAsync whose work has not used Ccr yet.</summary>
    AtomicAction? FindOpen(Transaction scope);

    /// <summary>Keeps the drivers of a scope that Ccr has not joined from committing in two phases.</summary>
    /// <param name="scope">The scope's transaction.</param>
    /// <param name="database">The database that the error names.</param>
    void Guard(Transaction scope, string database);

    /// <summary>The actions of the outer scopes that the running code has suspended.</summary>
    IEnumerable<AtomicAction> FindSuspended();
}
