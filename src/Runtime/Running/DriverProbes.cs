using System.Data.Common;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Ccr.Runtime.SystemTransactions.Enlistment;

namespace Ccr.Runtime.Running;

/// <summary>
/// Sends the query of <see cref="DriverProof"/> later, if all databases of a driver are down at the start.
/// </summary>
internal sealed class DriverProbes : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _running;

    public DriverProbes(CcrSetup setup, StoreSurvey survey) => _running =
        new PeriodicJob("probing the drivers", Interval, setup.Time, setup.Logger)
            .RunAsync(stop => TryAsync(setup, survey, stop), _stopping.Token);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stopping.Dispose();
    }

    private static async Task TryAsync(CcrSetup setup, StoreSurvey survey, CancellationToken stop)
    {
        foreach (XaDatabase database in setup.Registered.Where(DriverProof.IsNeededFor))
        {
            using Deadline enough = new(DatabaseLimits.Patience, setup.Time, stop);
            try
            {
                DbConnection connection = await survey.ConnectAsync(database.Name, enough.Token).ConfigureAwait(false);
                await using (connection.ConfigureAwait(false))
                {
                    await DriverProof.TryAsync(connection, enough.Token).ConfigureAwait(false);
                }
            }
            catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
            {
                // The manager reports a database that is down.
            }
        }
    }
}
