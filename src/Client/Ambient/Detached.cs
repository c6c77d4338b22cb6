using Ccr.Client.Escapes;

namespace Ccr.Client.Ambient;

/// <summary>
/// Runs code that serves the whole process, although a transaction happens to call it. Neither the code nor the tasks
/// and timers that it starts belong to that transaction, or are fenced with its attempt.
/// </summary>
internal static class Detached
{
    public static T Run<T>(Func<T> code)
    {
        WorkPlace place = TransactionContext.Locate();
        bool isFree = place is WorkPlace.None && RunAttempt.Fence is null && EscapedWrites.Unentered is null
            && LibraryTransaction.Current is null;
        if (isFree || place is WorkPlace.CompletedScope)
        {
            return code();
        }

        using (TransactionContext.EnterNothing())
        {
            return RunAttempt.Outside(code);
        }
    }
}
