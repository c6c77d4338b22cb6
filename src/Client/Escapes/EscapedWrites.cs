using System.Data.Common;
using System.Transactions;
using Ccr.Client.Ambient;
using Ccr.Client.Escapes;

namespace Ccr.Client;

/// <summary>
/// Rejects writes that would commit on their own, although their code seems to be in a transaction: those of a failed
/// attempt of RunAsync, and those beside an open transaction that is not ambient, or is a library's own.
/// </summary>
internal static class EscapedWrites
{
    private static readonly AsyncLocal<Begun?> Latest = new();

    /// <summary>The fence of the attempt or the service's branch that has started the running code.</summary>
    public static AttemptFence? Fence =>
        RunAttempt.Fence ?? (TransactionContext.Locate() is WorkPlace.Outlived outlived ? outlived.Fence : null);

    /// <summary>
    /// True if writes of the running code must be checked. Read this property only outside a transaction.
    /// </summary>
    public static bool AreWatched => IsBesideAction || (LibraryTransaction.Current is not null && IsOutside);

    /// <summary>
    /// The open transaction that the running code has begun. A task that was started in a later scope, such as one with
    /// Suppress, does not belong to it.
    /// </summary>
    public static AtomicAction? Unentered =>
        Latest.Value?.Open is { } begun && begun.ScopeKey == CurrentScope.Key ? begun.Action : null;

    private static bool IsBesideAction => (Fence is { HasCommitted: false } || Unentered is not null)
        && IsOutside && CurrentScope.Find().Scope is null;

    private static bool IsOutside =>
        TransactionContext.Locate() is WorkPlace.None or WorkPlace.Outlived { Scope: null };

    /// <summary>Like <see cref="AreWatched"/>, but false for the session of a library's own transaction.</summary>
    public static bool AreWatchedOn(DbConnection session) =>
        IsBesideAction || (LibraryTransaction.Current is { } library && IsOutside && !library.Covers(session));

    /// <summary>
    /// Records a transaction that the program is beginning. The caller must not be an async method, because the
    /// AsyncLocal value would not flow back to that method's caller.
    /// </summary>
    public static ValueTask<AtomicAction> Watch(ValueTask<AtomicAction> beginning)
    {
        Begun begun = Latest.Value = new Begun(Latest.Value?.Open);
        return NoteAsync();

        async ValueTask<AtomicAction> NoteAsync() => begun.Action = await beginning.ConfigureAwait(false);
    }

    /// <summary>True if the running code may only read. Call it only if <see cref="AreWatched"/> is true.</summary>
    /// <param name="target">The database or service.</param>
    public static ValueTask<bool> AreForbiddenAsync(string target) =>
        Unentered is not null || LibraryTransaction.Current is not null
            ? new(true)
            : Fence?.ForbidsWriteAsync(target) ?? default;

    /// <summary>Call it before a write that is about to commit on its own.</summary>
    /// <param name="target">The database or service.</param>
    /// <exception cref="TransactionAbortedException">The attempt of the running code has failed.</exception>
    /// <exception cref="InvalidOperationException">The running code has not entered its transaction.</exception>
    public static async ValueTask CheckAsync(string target)
    {
        if (!AreWatched)
        {
            return;
        }

        ThrowIfNotEntered(target);
        if (await AreForbiddenAsync(target).ConfigureAwait(false))
        {
            throw Rejection(target);
        }
    }

    /// <summary>
    /// The synchronous form of <see cref="CheckAsync"/>. It blocks only while the caller's attempt commits.
    /// </summary>
    public static void Check(string target)
    {
        if (AreWatched)
        {
            ThrowIfNotEntered(target);
            CheckAttempt(target);
        }
    }

    /// <summary>Rejects only what a task of a failed attempt does. It blocks while that attempt commits.</summary>
    public static void CheckAttempt(string target)
    {
        if (AreWatched && Fence?.ForbidsWrite(target) == true)
        {
            throw Rejection(target);
        }
    }

    /// <summary>Call it before RunAsync begins a transaction. It does not wait.</summary>
    public static void WarnOfNewTransaction() => _ = AreWatched ? Fence?.WarnOfNewTransactionAsync() : null;

    /// <summary>Call it when Ccr joins a TransactionScope.</summary>
    public static void WarnOfNewScope()
    {
        if (RunAttempt.Current is null && Fence is { HasFailed: true } fence
            && TransactionContext.Locate() is not WorkPlace.Entered)
        {
            fence.WarnOfNewTransaction();
        }
    }

    private static void ThrowIfNotEntered(string target)
    {
        if (Unentered is not null)
        {
            throw new InvalidOperationException(
                $"Nothing was written to {target}: the write would commit on its own, beside an open transaction from "
                + "BeginAsync or CcrClient. That transaction is not ambient. To make the write part of it, put it in "
                + "using (CcrAmbient.Enter(action)), or use CcrRuntime.RunAsync. If it is meant to commit on its own, "
                + "put it in using (CcrAmbient.EnterNothing()).");
        }

        if (LibraryTransaction.Current is { } library)
        {
            throw new InvalidOperationException(
                $"Nothing was written to {target}: the write would commit on its own. {library.Advice}");
        }
    }

    private static TransactionAbortedException Rejection(string target) => new(
        $"This task was started in an attempt of RunAsync that did not commit, so nothing was written to {target}. "
        + "Await all tasks inside the work, for example with Task.WhenAll. For a write that must commit on its own, "
        + "and that a retry may repeat, use TransactionScopeOption.Suppress. A singleton, a timer or a background "
        + "loop counts as such a task if the attempt has created it. Call CreateSingletonsOutsideTransactions on the "
        + "host's builder, or create it under Suppress.");

    private sealed class Begun(Begun? outer)
    {
        public AtomicAction? Action { get; set; }

        public object? ScopeKey { get; } = CurrentScope.Key;

        public Begun? Open => Action?.State.IsOpen == true ? this : outer?.Open;
    }
}
