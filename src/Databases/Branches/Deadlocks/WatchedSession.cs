namespace Ccr.Resources.Xa;

/// <summary>A branch's session as the deadlock detector sees it. Each statement gets a new instance.</summary>
/// <param name="Transaction">The branch's transaction.</param>
/// <param name="Branch">The branch.</param>
/// <param name="Statement">See <see cref="XaBranch.RunningStatement"/>.</param>
internal sealed record WatchedSession(OpenTransaction Transaction, XaBranch Branch, int Statement)
{
    public long SinceMs { get; } = Environment.TickCount64;

    public XaDatabase Database => Branch.Where;

    public bool IsStillRunning => Statement != 0 && Branch.RunningStatement == Statement;

    /// <summary>Set while its statement is slow and waits for a lock.</summary>
    public ChainedWait? Wait { get; set; }
}
