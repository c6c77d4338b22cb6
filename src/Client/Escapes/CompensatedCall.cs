namespace Ccr.Client.Escapes;

/// <summary>
/// A running call that a message undoes unless its transaction commits. Its requests do not stop that transaction's
/// retries. They still stop those of a transaction around it, which the message does not follow.
/// </summary>
/// <param name="transaction">The <see cref="TransactionContext.Identity"/> of the call's transaction.</param>
internal sealed class CompensatedCall(object transaction)
{
    private static readonly AsyncLocal<CompensatedCall?> Ambient = new();

    private volatile bool _hasEnded;

    private object Transaction => transaction;

    /// <summary>False in a task that has outlived its call.</summary>
    public static bool Covers(TransactionContext context) =>
        Ambient.Value is { _hasEnded: false } call && call.Transaction == context.Identity;

    public async Task<T> RunAsync<T>(Func<Task<T>> call)
    {
        Ambient.Value = this;
        try
        {
            return await call().ConfigureAwait(false);
        }
        finally
        {
            _hasEnded = true;
        }
    }
}
