namespace Ccr.Resources.Xa;

/// <summary>Runs work that must not inherit the transaction or the span of its caller.</summary>
internal static class DetachedTask
{
    public static Task Run(Func<Task> work) => Start(() => Task.Run(work));

    public static Task<T> Run<T>(Func<Task<T>> work) => Start(() => Task.Run(work));

    private static T Start<T>(Func<T> start)
    {
        using AsyncFlowControl? suppressed =
            ExecutionContext.IsFlowSuppressed() ? null : ExecutionContext.SuppressFlow();
        return start();
    }
}
