using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr;

/// <content>Lets transactions begin while the store is down, or may be a database that is down (ADR 0031).</content>
internal sealed partial class ManagerHost
{
    private static readonly TimeSpan SlowCheck = TimeSpan.FromSeconds(1);

    private volatile bool _isOutageChecked, _wasCheckSlow;

    private bool HasOutage =>
        _choice.Rule is StoreRule.Unreachable or StoreRule.NotNeeded || Runner.Ask(static owner => owner.HasOutage);

    /// <summary>Null unless the log may be in a shared store.</summary>
    public StandaloneRecovery? StandaloneRecovery { get; private set; }

    /// <summary>The database that may hold the store, if it has not responded to two attempts at the start.</summary>
    public string? SilentDatabase { get; private set; }

    /// <summary>
    /// Returns why the store is down, or null. A store that has never responded is tried first, but not by every
    /// transaction.
    /// </summary>
    public async ValueTask<string?> PrepareTransactionAsync(CancellationToken cancellation)
    {
        if (!_isOutageChecked || !HasOutage)
        {
            long since = _setup.Time.GetTimestamp();
            await PrepareAsync(isNeeded: true, cancellation).ConfigureAwait(false);
            if (!HasOutage)
            {
                _isOutageChecked = false;
                return null;
            }

            (_wasCheckSlow, _isOutageChecked) = (_setup.Time.GetElapsedTime(since) > SlowCheck, true);
        }

        return WhyUnavailable;
    }

    public IStandaloneIdentity Standalone() => StandaloneRecovery!.CurrentIdentity();

    /// <summary>
    /// Makes the retry try the store first, unless that check is so slow that it would delay the transactions that need
    /// no log.
    /// </summary>
    public void MissedLog() => _isOutageChecked = _wasCheckSlow;

    /// <summary>Finishes the branches that earlier runs have left during an outage.</summary>
    public async Task FinishStandaloneAsync(CancellationToken cancellation)
    {
        using Deadline timeout =
            new(TimeSpan.FromMilliseconds(_setup.Settings.RecoveryTimeoutMs), _setup.Time, cancellation);
        await (StandaloneRecovery?.FinishAsync(HasOutage, SilentDatabase ?? Database, timeout.Token)
            ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void StartStandaloneRecovery()
    {
        if (_setup.Recovery.SessionTag is not null)
        {
            StandaloneRecovery = new(_setup.Recovery.Catalog, _setup.Logger) { OwnManager = () => Identity };
            StandaloneRecovery.Start(() => HasOutage);
        }
    }
}
