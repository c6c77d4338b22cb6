namespace Ccr.Client;

/// <summary>
/// A service's failure reaches its caller twice: as the response, and as the reason that the managers pass on. The
/// reason decides the retry, and the response is what the program sees. Either can come first, and waits here briefly
/// for the other.
/// </summary>
internal static class FailureRace
{
    /// <summary>The response has come. Returns when the transaction is rolled back, or after the limit.</summary>
    public static Task WaitForReasonAsync(AtomicAction action) => WaitAsync(action.Client.Time, action.State.Undone);

    /// <inheritdoc cref="WaitForReasonAsync(AtomicAction)"/>
    public static Task WaitForReasonAsync(BranchContext branch) => WaitAsync(branch.ServerOptions.Time, branch.Stopped);

    /// <summary>The reason has come. Cancels the running request after the limit.</summary>
    public static void WaitForResponse(CancellationTokenSource request) =>
        request.CancelAfter(ClientLimits.AnswerPatience);

    private static async Task WaitAsync(TimeProvider time, CancellationToken rolledBack) =>
        await Task.Delay(ClientLimits.AnswerPatience, time, rolledBack)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
