using Ccr.Client;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr.CcrManager;

/// <summary>
/// A transaction manager inside the application's process. It takes the first free slot in the root directory, and also
/// recovers the slots of processes that have died.
/// </summary>
public sealed class EmbeddedCcrManager : IHostedService, IAsyncDisposable
{
    private const int RecoveryTimeoutMs = 20_000;

    private readonly SlotPlan _plan;
    private SlotRunner? _runner;

    /// <summary>Made by the container; see AddEmbeddedCcrManager.</summary>
    public EmbeddedCcrManager(
        IOptions<EmbeddedCcrManagerOptions> options, IHostApplicationLifetime lifetime,
        ILogger<EmbeddedCcrManager> logger, TimeProvider time,
        IEnumerable<IManagerCompanionFactory>? companions = null, IConfiguration? configuration = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        _plan = SlotPlan.Embedded(
            options.Value, ManagerSettings.OfSlots(configuration, logger), lifetime, [.. companions ?? []], time,
            logger);
    }

    /// <summary>Who this process' manager is: node, log, epoch. Null until it is started.</summary>
    internal ManagerIdentity? Identity => Own?.Runtime.Self;

    /// <summary>Where peers reach it, "HOST:PORT". Empty until it is started.</summary>
    public string Address => Own?.Runtime.Address ?? "";

    /// <summary>The path of the socket of its Clients and Servers. Empty until it is started.</summary>
    public string SocketPath => Own?.Runtime.Socket ?? "";

    /// <summary>The directory of its node. Null until it is started.</summary>
    internal NodeLayout? Layout => Own?.Slot.Layout;

    /// <summary>Why it could not go on, or null.</summary>
    internal string? Failure => Own?.Runtime.Failure;

    /// <summary>The nodes of dead processes that this one runs at the moment.</summary>
    internal IReadOnlyList<ManagerIdentity> Adopted =>
        [.. (Adoption?.Adopted ?? []).Select(one => one.Runtime.Self)];

    /// <summary>What tests may replace.</summary>
    internal ManagerParts Parts { get; init; } = ManagerParts.Real;

    internal Adoption? Adoption => _runner?.Adoption;

    private SlotManager? Own => _runner?.Own;

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        if (Own is null)
        {
            DirectoryStore store = new(_plan.Options);
            ManagerStart StartOf(ISlot slot, bool isAdopted) => _plan.StartOf(slot, isAdopted) with { Parts = Parts };
            await VanishingLog.RefuseAsync(store, _plan, RecoveryTimeoutMs, "", cancellationToken)
                .ConfigureAwait(false);
            _runner = new SlotRunner(_plan.Time);
            await _runner.StartAsync(store, _plan with { StartOf = StartOf }, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) =>
        Interlocked.Exchange(ref _runner, null)?.StopAsync(cancellationToken) ?? Task.CompletedTask;

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Interlocked.Exchange(ref _runner, null)?.DisposeAsync() ?? default;
}
