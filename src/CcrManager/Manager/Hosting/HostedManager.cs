using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager;

/// <summary>One running manager together with the companions that live with it.</summary>
internal sealed class HostedManager : ILogOwner, IAsyncDisposable
{
    private readonly List<IManagerCompanion> _companions = [];
    private int _disposed;

    private HostedManager(ManagerRuntime runtime) => Runtime = runtime;

    /// <summary>The manager.</summary>
    public ManagerRuntime Runtime { get; }

    public IEnumerable<IManagerCompanion> Companions => _companions;

    /// <summary>True when no companion knows or fears anything that is left to do.</summary>
    public bool IsSettled => _companions.TrueForAll(one => one.IsSettled);

    /// <summary>Starts the manager, then its companions in the order of their registration.</summary>
    /// <exception cref="LogFailedException">The log cannot be used, or is a copy.</exception>
    public static async Task<HostedManager> StartAsync(ManagerStart start, CancellationToken cancellation)
    {
        // A copy that is found while the companions start fails the start. The host may then go on with another log.
        int areCompanionsStarting = 0;
        void End(string reason, int code)
        {
            if (code != ManagerFailure.OldLogExitCode || Interlocked.Exchange(ref areCompanionsStarting, 0) == 0)
            {
                start.End(reason, code);
            }
        }

        ManagerRuntime runtime = await ManagerRuntime.StartAsync(
            start.Options, start.Parts, start.Time, start.Logger, End,
            clientsWait: start.Companions.Count > 0).ConfigureAwait(false);
        HostedManager hosted = new(runtime);
        Volatile.Write(ref areCompanionsStarting, 1);
        try
        {
            ManagerSurroundings surroundings = new(
                runtime.Self, new NodeLayout(start.Options.Data), runtime.Address, start.IsAdopted, start.Logger,
                start.Time)
            {
                Log = hosted,
                Home = start.Parts.StateOf(new NodeLayout(start.Options.Data)),
            };
            foreach (IManagerCompanionFactory factory in start.Companions)
            {
                IManagerCompanion companion = factory.Create();
                hosted._companions.Add(companion);
                await companion.StartAsync(surroundings, cancellation).ConfigureAwait(false);
                runtime.Databases ??= companion as IDatabaseDesk;
                runtime.Health.Add(companion as IHealthSource);
            }

            if (Interlocked.Exchange(ref areCompanionsStarting, 0) == 0)
            {
                throw new LogFailedException(runtime.Failure!);
            }

            if (!start.IsAdopted) // the process's own manager reports the health of adopted logs
            {
                MetricSources.Add(runtime);
            }

            runtime.LetClientsIn();
            return hosted;
        }
        catch
        {
            await hosted.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Stops cleanly, while the companions still answer. Then <see cref="DisposeAsync"/> has to be called.
    /// </summary>
    public Task StopAsync(CancellationToken hurry) => Runtime.StopAsync(hurry);

    bool ILogOwner.NeverGave(AtomicActionId action) => Runtime.Numbers.NeverGave(action);

    Task<Func<string, bool>> ILogOwner.FindNeededServersAsync(CancellationToken cancel) =>
        Runtime.FindNeededServersAsync(cancel);

    void ILogOwner.StopAsCopy(string why, string source) =>
        Runtime.DismissClients(new Refusal(RefusalCode.WrongState, Runtime.Links.Log.IsOld(why, source).Text));

    /// <summary>Ends the companions, the last first, and then the manager, whatever a companion throws.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        MetricSources.Remove(Runtime);
        try
        {
            for (int i = _companions.Count - 1; i >= 0; i--)
            {
                await _companions[i].DisposeAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            await Runtime.DisposeAsync().ConfigureAwait(false);
        }
    }
}

/// <summary>What one start of a manager is made of.</summary>
/// <param name="Options">Checked options.</param>
/// <param name="Companions">Makers of what lives with it.</param>
/// <param name="Time">The clock.</param>
/// <param name="Logger">The log for people.</param>
/// <param name="End">Called once, with the reason and an exit code, when the manager cannot go on.</param>
internal sealed record ManagerStart(
    CcrManagerOptions Options, IReadOnlyList<IManagerCompanionFactory> Companions, TimeProvider Time, ILogger Logger,
    Action<string, int> End)
{
    /// <summary>What tests may replace.</summary>
    public ManagerParts Parts { get; init; } = ManagerParts.Real;

    /// <summary>True for the log of another process that has died.</summary>
    public bool IsAdopted { get; init; }
}
