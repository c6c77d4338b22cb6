using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Repeats the question about a commit whose response was lost. Every server is asked a few times. One that has had a
/// standby is asked until a switchover can be over, or until the caller gives up (ADR 0030).
/// </summary>
internal sealed class OutcomeQuestion(XaBranch branch)
{
    private const int FirstTries = 5;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LaterPause = TimeSpan.FromMilliseconds(500);

    /// <summary>Enough for a promotion, and for a proxy or a driver to find the new primary.</summary>
    private static readonly TimeSpan SwitchoverMax = TimeSpan.FromSeconds(30);

    private bool _isLate;

    private XaDatabase Database => branch.Where;

    /// <summary>Later transactions may fill the pool while they wait for the locks of this one.</summary>
    public ValueTask<DbConnection> OpenAsync(CancellationToken cancel) => _isLate && Database.Pool.Driver.CanBypass
        ? Database.Pool.Driver.OpenUnpooledAsync(cancel)
        : Database.Source.OpenConnectionAsync(cancel);

    /// <summary>Returns the first answer that is not null. Null: there was none in time.</summary>
    /// <param name="ask">One attempt. An error of the driver counts as no answer.</param>
    /// <param name="cancellation">Ends the long wait, but not the first tries.</param>
    public async Task<T?> RepeatAsync<T>(Func<CancellationToken, Task<T?>> ask, CancellationToken cancellation)
        where T : class
    {
        long began = Database.Time.GetTimestamp();
        for (int tries = 0; tries < FirstTries; tries++)
        {
            if (await TryAsync(ask, CancellationToken.None).ConfigureAwait(false) is { } answer)
            {
                return answer;
            }

            await Task.Delay(FirstPause, Database.Time, CancellationToken.None).ConfigureAwait(false);
        }

        TimeSpan left = SwitchoverMax - Database.Time.GetElapsedTime(began);
        if (left <= TimeSpan.Zero || Database.Replicated?.Invoke() is null)
        {
            return null;
        }

        using CancellationTokenSource either =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, branch.Action?.State.Caller ?? default);
        using Deadline late = new(left, Database.Time, either.Token);
        try
        {
            for (_isLate = true; ; await Task.Delay(LaterPause, Database.Time, late.Token).ConfigureAwait(false))
            {
                // A driver that connects to a silent server can ignore the token.
                if (await TryAsync(ask, late.Token).WaitAsync(late.Token).ConfigureAwait(false) is { } answer)
                {
                    return answer;
                }
            }
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    private static async Task<T?> TryAsync<T>(Func<CancellationToken, Task<T?>> ask, CancellationToken cancel)
        where T : class
    {
        try
        {
            return await ask(cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return null;
        }
    }
}
