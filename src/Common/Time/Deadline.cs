namespace Ccr.Client;

/// <summary>
/// A token source that is cancelled after a timeout, or with another token. The linked sources of .NET cannot take a
/// <see cref="TimeProvider"/>.
/// </summary>
internal sealed class Deadline : CancellationTokenSource
{
    private readonly CancellationTokenRegistration _link;

    public Deadline(TimeSpan timeout, TimeProvider time, CancellationToken cancel = default)
        : base(timeout, time) => _link = cancel.UnsafeRegister(static self => ((Deadline)self!).Cancel(), this);

    /// <summary>Replaces the timeout with one that starts now.</summary>
    public void Restart(TimeSpan timeout) => CancelAfter(timeout);

    protected override void Dispose(bool disposing)
    {
        _link.Dispose();
        base.Dispose(disposing);
    }
}
