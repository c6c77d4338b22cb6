namespace Ccr.Resources.Xa;

/// <summary>
/// The token that a driver gets for one of Ccr's own statements. MySqlConnector's cancellation callback throws if the
/// socket has just been reset. That exception would reach whoever cancels: it would abort a shutdown, and on a timer's
/// thread it would end the process.
/// </summary>
internal sealed class DriverCancellation : IDisposable
{
    private readonly CancellationTokenSource? _source;
    private readonly CancellationTokenRegistration _link;

    public DriverCancellation(CancellationToken cancel)
    {
        if (cancel.CanBeCanceled)
        {
            _source = new CancellationTokenSource();
            _link = cancel.UnsafeRegister(Cancel, _source);
        }
    }

    public CancellationToken Token => _source?.Token ?? CancellationToken.None;

    public void Dispose()
    {
        _link.Dispose();
        _source?.Dispose();
    }

    private static void Cancel(object? source)
    {
        try
        {
            ((CancellationTokenSource)source!).Cancel();
        }
        catch (AggregateException e) when (e.InnerExceptions.All(XaDialect.IsOfDriver))
        {
            // The connection is broken, so the statement fails with an error of its own.
        }
    }
}
