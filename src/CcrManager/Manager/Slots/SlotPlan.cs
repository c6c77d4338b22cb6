using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr.CcrManager;

/// <summary>How a process runs managers in the slots of its store.</summary>
/// <param name="Options">The timing of takeovers and of the stop.</param>
/// <param name="StartOf">
/// Returns what is needed to start a slot's manager. The flag is true if the slot was taken over.
/// </param>
/// <param name="Time">The clock.</param>
/// <param name="Logger">The managers' logger.</param>
internal sealed record SlotPlan(
    EmbeddedCcrManagerOptions Options, Func<ISlot, bool, ManagerStart> StartOf, TimeProvider Time, ILogger Logger)
{
    public SlotPolicy Policy { get; init; }

    /// <summary>Replaces <see cref="Options"/> for the process's own slot.</summary>
    public EmbeddedCcrManagerOptions? OwnOptions { get; init; }

    /// <summary>
    /// Runs before transactions may begin, after a first takeover of abandoned slots. If it is null, the start waits
    /// for neither.
    /// </summary>
    public Func<SlotManager, CancellationToken, Task>? Recover { get; init; }

    /// <summary>Whether another claim may succeed after this error.</summary>
    public Func<Exception, bool> IsTransient { get; init; } = static _ => false;

    public Action<Exception>? LogFailedClaim { get; init; }

    /// <summary>Reads <see cref="CcrManagerOptions.AllowVolatileDirectory"/> before there is a slot.</summary>
    public Func<bool> AllowsVolatileDirectory { get; init; } = static () => false;

    /// <summary>The plan for managers inside an application.</summary>
    public static SlotPlan Embedded(
        EmbeddedCcrManagerOptions options, IConfiguration? configuration, IHostApplicationLifetime? lifetime,
        IReadOnlyList<IManagerCompanionFactory> companions, TimeProvider time, ILogger logger,
        Replicas.ReplicaNetwork? network = null)
    {
        return new SlotPlan(options, StartOf, time, logger)
        {
            AllowsVolatileDirectory = () => Configured(options, configuration).AllowVolatileDirectory,
        };

        ManagerStart StartOf(ISlot slot, bool isAdopted)
        {
            CcrManagerOptions made = OptionsOf(slot, isAdopted, options, configuration, network);
            return new(made, companions, time, logger, (reason, code) => FailureExit.End(made, lifetime, reason, code));
        }
    }

    public Adoption AdoptionOf(ISlotStore store, Func<bool> mayAdopt) => new(
        store, Options,
        slot => StartAsync(slot, StartOf(slot, true) with { End = static (_, _) => { }, IsAdopted = true }, default),
        mayAdopt, Time, Logger);

    public async Task<SlotManager> StartAsync(ISlot slot, ManagerStart start, CancellationToken cancel) => new(
        slot,
        await HostedManager.StartAsync(start with { Parts = slot.PartsOf(start.Parts) }, cancel).ConfigureAwait(false),
        start.IsAdopted ? Options : OwnOptions ?? Options, Time);

    private static CcrManagerOptions Configured(EmbeddedCcrManagerOptions options, IConfiguration? configuration)
    {
        CcrManagerOptions made = new();
        configuration?.GetSection(CcrManagerOptions.Section).Bind(made);
        options.ConfigureManager?.Invoke(made);
        return made;
    }

    /// <exception cref="OptionsValidationException">The options are invalid. The message says what to do.</exception>
    private static CcrManagerOptions OptionsOf(
        ISlot slot, bool isAdopted, EmbeddedCcrManagerOptions options, IConfiguration? configuration,
        Replicas.ReplicaNetwork? network)
    {
        CcrManagerOptions made = Configured(options, configuration);
        made.Node = slot.Node;
        made.Data = slot.Layout.Root;
        made.Peers.Remove(slot.Node); // one list of peers serves all processes of the application
        made.Trace &= slot.HasSocket;
        network?.Configure(made, isAdopted);
        made.IsEmbedded = true;
        made.AnnouncedPort = isAdopted ? 0 : made.AnnouncedPort; // the mapping leads to the process's own manager
        made.Listen = !isAdopted ? made.Listen
            : network?.Certificate is null ? "127.0.0.1:0"
            : made.Listen[..(made.Listen.LastIndexOf(':') + 1)] + "0";
        made.Listen = network?.WithPort(made.Listen, isAdopted) ?? made.Listen;
        ValidateOptionsResult result = new CcrManagerOptionsValidator().Validate(null, made);
        return result.Succeeded ? made : throw new OptionsValidationException(
            CcrManagerOptions.Section, typeof(CcrManagerOptions), result.Failures);
    }
}
