namespace Ccr.Client;

/// <summary>Logs a failure once, however often a retry meets it.</summary>
/// <param name="failed">Logs a failure that differs from the last one.</param>
/// <param name="recovered">Logs the first success after a failure.</param>
internal sealed class FailureLog(Action<string> failed, Action? recovered = null)
{
    private string? _last;

    public void Say(string failure)
    {
        if (Interlocked.Exchange(ref _last, failure) != failure)
        {
            failed(failure);
        }
    }

    /// <summary>It works again.</summary>
    public void IsWell() => (Interlocked.Exchange(ref _last, null) is null ? null : recovered)?.Invoke();
}
