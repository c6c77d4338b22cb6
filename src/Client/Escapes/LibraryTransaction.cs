using System.Data.Common;
using System.Transactions;

namespace Ccr.Client.Escapes;

/// <summary>
/// A local transaction that a library has put around the running code. A write on any other connection would commit on
/// its own, so <see cref="EscapedWrites"/> rejects it.
/// </summary>
internal sealed class LibraryTransaction : IDisposable
{
    private static readonly AsyncLocal<LibraryTransaction?> Latest = new();

    private readonly object? _scopeKey = CurrentScope.Key;
    private readonly TransactionScope? _scope = CurrentScope.Find().Scope;
    private volatile bool _hasEnded;

    private LibraryTransaction(string advice, Func<DbConnection, bool> covers) => (Advice, Covers) = (advice, covers);

    /// <summary>Null in a later scope, such as one with Suppress, and in a task that was started there.</summary>
    public static LibraryTransaction? Current =>
        Latest.Value is { _hasEnded: false } open && open._scopeKey == CurrentScope.Key
        && (CurrentScope.Find().Scope is not { } scope || scope == open._scope)
            ? open
            : null;

    /// <summary>Tells why the code has this transaction, and how to write elsewhere.</summary>
    public string Advice { get; }

    /// <summary>True for the driver's connection that has this transaction.</summary>
    public Func<DbConnection, bool> Covers { get; }

    /// <summary>Applies to the rest of the calling asynchronous method, until the result is disposed of.</summary>
    public static IDisposable Begin(string advice, Func<DbConnection, bool> covers) =>
        Latest.Value = new LibraryTransaction(advice, covers);

    /// <summary>Leaves an inherited transaction, for the rest of the calling asynchronous method.</summary>
    public static void Leave() => Latest.Value = null;

    public void Dispose() => _hasEnded = true;
}
