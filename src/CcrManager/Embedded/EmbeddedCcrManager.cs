using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Health;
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
    private readonly EmbeddedCcrManagerOptions _options;
    private readonly SlotSet _slots;
    private readonly IReadOnlyList<IManagerCompanionFactory> _companions;
    private readonly IHostApplicationLifetime _lifetime;
    private readonly ILogger<EmbeddedCcrManager> _logger;
    private readonly TimeProvider _time;
    private SlotManager? _own;
    private Adoption? _adoption;

    /// <summary>Made by the container; see AddEmbeddedCcrManager.</summary>
    public EmbeddedCcrManager(
        IOptions<EmbeddedCcrManagerOptions> options, IHostApplicationLifetime lifetime,
        ILogger<EmbeddedCcrManager> logger, TimeProvider time,
        IEnumerable<IManagerCompanionFactory>? companions = null, IConfiguration? configuration = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options.Value;
        _slots = new SlotSet(_options, ManagerSettings.OfSlots(configuration, logger));
        _companions = [.. companions ?? []];
        _lifetime = lifetime;
        _logger = logger;
        _time = time;
    }

    /// <summary>Who this process' manager is: node, log, epoch. Null until it is started.</summary>
    public ManagerIdentity? Identity => _own?.Runtime.Self;

    /// <summary>Where peers reach it, "HOST:PORT". Empty until it is started.</summary>
    public string Address => _own?.Runtime.Address ?? "";

    /// <summary>The path of the socket of its Clients and Servers. Empty until it is started.</summary>
    public string SocketPath => _own?.Runtime.Socket ?? "";

    /// <summary>The directory of its node. Null until it is started.</summary>
    public NodeLayout? Layout => _own?.Slot.Layout;

    /// <summary>Why it could not go on, or null.</summary>
    public string? Failure => _own?.Runtime.Failure;

    /// <summary>The nodes of dead processes that this one runs at the moment.</summary>
    public IReadOnlyList<ManagerIdentity> Adopted =>
        [.. (_adoption?.Adopted ?? []).Select(one => one.Runtime.Self)];

    /// <summary>What tests may replace.</summary>
    internal ManagerParts Parts { get; init; } = ManagerParts.Real;

    /// <summary>True: dead neighbours are adopted before the start returns, for the process may not run long.</summary>
    internal bool AdoptsAtStart { get; init; }

    /// <summary>Where the logs are; null: in the directories under the root.</summary>
    internal ISlotStore? Store { get; init; }

    /// <summary>True: it takes no slot of its own, and only finishes what dead processes have left.</summary>
    internal bool OnlyAdopts { get; init; }

    /// <summary>Null where the program is no service, and calls none.</summary>
    internal Replicas.ReplicaNetwork? Network { get; init; }

    internal Adoption? Adoption => _adoption;

    internal SlotManager? Own => _own;

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        ISlotStore store = Store ?? _slots;
        string? passedOver = null;
        while (_own is null && !OnlyAdopts)
        {
            ISlot slot = await store.ClaimAsync(passedOver, cancellationToken).ConfigureAwait(false);
            passedOver = slot.Node;
            bool hasLog = slot.HasLog;
            try
            {
                CcrManagerOptions options = _slots.OptionsOf(slot, isAdopted: false, Network);
                _own = await StartAsync(
                    slot, options, (reason, code) => FailureExit.End(options, _lifetime, reason, code), false,
                    cancellationToken).ConfigureAwait(false);
            }
            catch (LogFailedException refused) when (hasLog)
            {
                // A log that is damaged, or a copy, must not keep every process of the application from starting.
                slot.Dispose();
                ManagerLog.SlotPassedOver(_logger, slot.Node, refused.Message);
            }
            catch
            {
                slot.Dispose();
                throw;
            }
        }

        string root = Path.GetFullPath(_options.Root);
        if (Store is null && !OnlyAdopts && ContainerStorage.WhereVanishing(root) is { } where)
        {
            ManagerLog.LogVanishes(_logger, root, where);
        }

        _adoption = new Adoption(
            store, _options,
            slot => StartAsync(
                slot, _slots.OptionsOf(slot, isAdopted: true, Network), static (_, _) => { }, true,
                CancellationToken.None),
            () => Failure is null, _time, _logger);
        _own?.Runtime.Health.Add(new AdoptionHealth(_adoption));
        _own?.Runtime.Health.Add(store as IHealthSource);
        if (AdoptsAtStart)
        {
            await _adoption.LookAsync().ConfigureAwait(false);
        }

        _adoption.Start();
    }

    /// <inheritdoc/>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        Task adopted = Interlocked.Exchange(ref _adoption, null) is { } adoption
            ? StopAsync(adoption, cancellationToken)
            : Task.CompletedTask;
        Task own = Interlocked.Exchange(ref _own, null)?.GiveUpAsync(cancellationToken) ?? Task.CompletedTask;
        await Task.WhenAll(adopted, own).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _adoption, null) is { } adoption)
        {
            await adoption.DisposeAsync().ConfigureAwait(false);
        }

        if (Interlocked.Exchange(ref _own, null) is { } own)
        {
            await own.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static async Task StopAsync(Adoption adoption, CancellationToken hurry)
    {
        await adoption.StopAsync(hurry).ConfigureAwait(false);
        await adoption.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<SlotManager> StartAsync(
        ISlot slot, CcrManagerOptions options, Action<string, int> end, bool isAdopted, CancellationToken cancellation)
    {
        ManagerStart start = new(options, _companions, _time, _logger, end)
        {
            Parts = slot.PartsOf(Parts),
            IsAdopted = isAdopted,
        };
        HostedManager hosted = await HostedManager.StartAsync(start, cancellation).ConfigureAwait(false);
        return new SlotManager(slot, hosted, _options, _time);
    }
}
