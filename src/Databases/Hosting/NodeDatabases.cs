using System.Data.Common;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Databases.Recovery;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>
/// The databases of a node, living with its manager: each a Server that finishes what the log decided, rolls back what
/// it surely did not, and leaves alone what is not ours. Answers what Clients and operators ask about them.
/// </summary>
internal sealed class NodeDatabases(DatabasesOptions options) : IManagerCompanion, IDatabaseDesk, IHealthSource
{
    /// <summary>Follows the name of a database in the answer to a scan. Programs look for it.</summary>
    public const string NotScanned = WirePhrases.NotScanned;

    private readonly CancellationTokenSource _stopping = new();
    private ManagerSurroundings? _around;
    private DatabaseRegistry? _registry;
    private DatabaseSet? _databases;
    private Registrar? _registrar;
    private DatabaseHealth? _health;
    private OrphanHandler? _orphans;
    private ManagerQueries? _questions;
    private CallAnswers? _callAnswers;
    private Task _configuring = Task.CompletedTask;
    private Task _sweeping = Task.CompletedTask;
    private ManagerCleanup? _sweep;
    private bool _isOneMissing;
    private volatile bool _isLeftClean;

    public bool IsSettled =>
        (_isLeftClean || _databases is { AreSettled: true }) && !_isOneMissing && _configuring.IsCompleted;

    /// <summary>True when it runs the log of a dead process.</summary>
    public bool IsAdopted => _around is { IsAdopted: true };

    /// <summary>True from its start until it is disposed of.</summary>
    public bool IsRunning => Volatile.Read(ref _sweep) is not null && !_stopping.IsCancellationRequested;

    /// <summary>True when it has started with another connection to a database than the configured one.</summary>
    public bool HasReplacements { get; private set; }

    /// <summary>True while an order waits, or a database that this log has used was never scanned.</summary>
    public bool HasWork => IsAdopted ? !IsSettled : _databases!.All.Any(
        one => !one.IsIdle || (one.Worker.OwnAtLastScan < 0 && !_registry!.IsUnused(one.Definition.Name)));

    public bool IsOver => _stopping.IsCancellationRequested;

    string IHealthSource.Subject => "the databases";

    Task IHealthSource.CheckAsync(HealthFindings findings, CancellationToken cancellation) =>
        _health!.CheckAsync(findings, cancellation);

    /// <summary>Waits until nothing of this log is prepared; returns a sentence for each exception.</summary>
    /// <param name="isLast">The manager stops next, and has no Client any more.</param>
    /// <param name="enough">Ends the wait.</param>
    public async Task<IReadOnlyList<string>> FinishAsync(bool isLast, CancellationToken enough)
    {
        // A dead process's PREPARE may still be on its way: its log is left for good only after the second look.
        RecoveryWait recovery = new(_databases!, _registry!, _around!.Time, untilSettled: isLast && IsAdopted)
        {
            IsLast = isLast,
        };
        IReadOnlyList<string> left = await recovery.FinishAsync(() => IsOver, enough).ConfigureAwait(false);
        _isLeftClean = isLast && left.Count == 0;
        if (_isLeftClean && !IsAdopted && !_isOneMissing)
        {
            await (_databases!.Tenants?.ForgetUnusedAsync(idleMs: 0, enough) ?? Task.CompletedTask)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _registry!.AreUnused([.. _registry.All.Select(one => one.Name)], areUnused: true);
        }

        return left;
    }

    /// <summary>The program is about to work in a database, which the manager may not have reached yet.</summary>
    public async Task UseAsync(string name)
    {
        // This waits only for the first check of a database that was down at the start.
        await _databases!.Guard.EnsureAsync(name).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _databases.Find(name)?.Worker.Used();
        if (_registry!.IsUnused(name))
        {
            await _registry.UseAsync(name).ConfigureAwait(false);
        }
    }

    public async Task StartAsync(ManagerSurroundings surroundings, CancellationToken cancellation)
    {
        _around = surroundings;
        IDatabaseSlot slot = IDatabaseSlot.Of(surroundings);
        DatabaseRegistry registry = _registry = slot.OpenRegistry(options);
        WorkerParts parts = new(surroundings.Identity, registry, options, surroundings.Time, surroundings.Logger);
        string socket = surroundings.Layout.ManagerSocket;
        options.Catalog.Node ??= surroundings.Identity.Node;
        options.Time = surroundings.Time;
        _questions = new ManagerQueries(socket, surroundings.Time);
        _databases = new DatabaseSet(parts, socket)
        {
            Guard = slot.GuardOf(parts, surroundings),
            Slot = slot,
            Calls = new CallRecovery(_questions, surroundings.Identity, slot.Lineage),
        };
        options.Tenants?.Hold(registry);
        _databases.Tenants = options.Tenants is { } tenants && surroundings is { IsAdopted: false, Log: { } log }
            ? new RegisteredTenants(tenants, _databases, parts, log)
            : null;
        _registrar = new Registrar(_databases, parts);
        _orphans = new OrphanHandler(_databases, parts, _questions);
        _health = new DatabaseHealth(_databases, parts, surroundings.IsAdopted);

        DatabaseDefinition[] configured = slot.IsOfOtherNode || slot.IsOfOtherProgram ? [] : options.Definitions;
        if (options.AreOfProgram && !slot.IsOfOtherProgram)
        {
            ProgramDatabases.Take(configured, registry, options);
        }
        else
        {
            registry.AreUnused([.. registry.All.Select(one => one.Name)], areUnused: false);
        }

        foreach (DatabaseDefinition definition in configured.Where(c => registry.All.All(k => k.Name != c.Name)))
        {
            registry.Put(definition);
        }

        await _databases.Guard.StartAsync(registry.All, cancellation).ConfigureAwait(false);
        if (_databases.Guard.HasFoundCopy)
        {
            return; // the manager has stopped, and its start fails
        }

        if (registry.All.Count > 0)
        {
            await ServeAllAsync(registry, slot, cancellation).ConfigureAwait(false);
        }

        (_callAnswers, _sweep) = (new(slot.Lineage, surroundings.Time), new(_databases, parts));
        StoredOrderReader? orders = slot.TakesOrders ? new(surroundings, _databases, _questions) : null;
        _sweeping = Task.WhenAll(
            Task.Run(() => _sweep.RunAsync(_stopping.Token), CancellationToken.None),
            _databases.Tenants?.RunAsync(_stopping.Token) ?? Task.CompletedTask,
            orders?.RunAsync(_stopping.Token) ?? Task.CompletedTask);

        // An adopted log's databases are those of its own process, whose configuration is not here.
        if (!surroundings.IsAdopted)
        {
            ApplyConfiguration(registry, configured);
        }
    }

    public void Take(SessionMessage message, Action<SessionMessage> answer) => _ = Task.Run(async () =>
    {
        long reference = ((IReferenceMessage)message).Reference;
        try
        {
            answer(await AnswerAsync(message, reference).ConfigureAwait(false));
        }
        catch (CcrRefusedException e)
        {
            answer(new RequestRefused(reference, e.Refusal));
        }
        catch (OperationCanceledException)
        {
            answer(new RequestRefused(reference, new Refusal(RefusalCode.Stopping, "This node is stopping.")));
        }
        catch (Exception e)
        {
            answer(new RequestRefused(reference, new Refusal(RefusalCode.Resource, e.Message)));
        }
    });

    public Task<CallAnswer> AnswerAsync(NodeName peer, CallQuestion question) => IsRunning
        ? Task.Run(() => _callAnswers!.AnswerAsync(peer, question))
        : Task.FromResult(CallAnswer.Unknown("It is starting or stopping."));

    public void ClientLeft() => Volatile.Read(ref _sweep)?.ClientLeft();

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _configuring.ConfigureAwait(false);
        await _sweeping.ConfigureAwait(false);
        if (_databases is not null)
        {
            options.Tenants?.Release(_registry!);
            await _databases.DisposeAsync().ConfigureAwait(false);
        }

        if (_questions is not null)
        {
            await _questions.DisposeAsync().ConfigureAwait(false);
        }

        _stopping.Dispose();
    }

    private async Task ServeAllAsync(DatabaseRegistry registry, IDatabaseSlot slot, CancellationToken cancellation)
    {
        long incarnation = registry.RaiseIncarnation();
        List<Task> registered = [];

        // The slot of another program stays unfinished by itself if this one lacks a database.
        foreach (DatabaseDefinition definition
            in registry.All.Where(one => !slot.IsOfOtherProgram || one.Connection.Length > 0))
        {
            try
            {
                DatabaseServer server = await _databases!.ServeAsync(
                    definition, _databases.Open(definition), incarnation).ConfigureAwait(false);
                registered.Add(server.Registered);
            }
            catch (DriverException e)
            {
                _isOneMissing = true; // the others are served all the same
                DatabasesLog.Failed(_around!.Logger, definition.Name, e.Message);
            }
        }

        // A Client that enlists a moment after this manager's start finds them there.
        await Task.WhenAll(registered).WaitAsync(DatabaseLimits.Patience, _around!.Time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void ApplyConfiguration(DatabaseRegistry registry, DatabaseDefinition[] configured)
    {
        DatabaseDefinition[] changed = [.. configured.Where(c => !registry.All.Contains(c))];
        HasReplacements = changed.Length > 0;
        string[] takenOut =
            [.. registry.Configured.Where(name => !options.Databases.ContainsKey(name) && !options.IsTenant(name))];
        registry.AreConfigured([.. options.Databases.Keys, .. takenOut]);
        if (changed.Length + takenOut.Length > 0)
        {
            _configuring = Task.Run(
                () => Task.WhenAll(changed.Select(ReplaceAsync).Concat(takenOut.Select(TakeOutAsync))),
                CancellationToken.None);
        }
    }

    /// <summary>The configuration names another database under a known name: as soon as the old one is clean.</summary>
    private Task ReplaceAsync(DatabaseDefinition changed) =>
        UntilDoneAsync(changed.Name, stop => _registrar!.RegisterAsync(changed, stop));

    /// <summary>It is in the configuration no more: it is served until nothing of this node is left there.</summary>
    private Task TakeOutAsync(string name) => UntilDoneAsync(name, async stop =>
    {
        try
        {
            string done = await _registrar!.RemoveAsync(name, DatabaseRemoval.WhenClean, stop).ConfigureAwait(false);
            DatabasesLog.TakenOut(_around!.Logger, done);
            return done;
        }
        catch (CcrRefusedException e) when (e.Refusal.Code == RefusalCode.NoSuchServer)
        {
            return ""; // an operator was faster
        }
    });

    private async Task UntilDoneAsync(string name, Func<CancellationToken, Task<string>> attempt)
    {
        FailureLog failures = DatabasesLog.FailuresOf(name, _around!.Logger);
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await attempt(_stopping.Token).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is CcrRefusedException or IOException or TimeoutException)
            {
                failures.Say(e.Message);
            }
            catch (OperationCanceledException)
            {
                return;
            }

            await _around!.Time.DelayAsync(DatabaseLimits.BusyScanMs, _stopping.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<SessionMessage> AnswerAsync(SessionMessage message, long reference)
    {
        CancellationToken stop = _stopping.Token;
        switch (message)
        {
            case RegisterDatabase { Removal: { } removal } remove:
                return new Accomplished(
                    reference, await _registrar!.RemoveAsync(remove.Name, removal, stop).ConfigureAwait(false));
            case RegisterDatabase register:
                string kind = options.Kinds.Find(register.Kind)?.Name ?? throw new CcrRefusedException(new Refusal(
                    RefusalCode.Resource, options.Kinds.NoSuchKind(register.Kind)));
                return new Accomplished(reference, await _registrar!.RegisterAsync(
                    new DatabaseDefinition(
                        register.Name, kind, register.Connection, register.Driver, register.Path), stop)
                    .ConfigureAwait(false));
            case ScanDatabases { Database: { } name, CopyEvidence: { } evidence }:
                _databases!.Guard.Stop(Printable.Of(name), Printable.Of(evidence));
                return new Accomplished(reference, "");
            case ScanDatabases { Database: { } name }:
                return new Accomplished(reference, await ProbeAsync(name, stop).ConfigureAwait(false));
            case ScanDatabases:
                return new Accomplished(reference, await ScanAsync(stop).ConfigureAwait(false));
            case AskOrphans ask:
                return await _orphans!.ListAsync(ask, stop).ConfigureAwait(false);
            case ResolveOrphan resolve:
                return new Accomplished(reference, await _orphans!.ResolveAsync(resolve, stop).ConfigureAwait(false));
            default:
                throw new InvalidOperationException($"{message.GetType().Name} does not concern databases.");
        }
    }

    private async Task<string> ScanAsync(CancellationToken stop)
    {
        IReadOnlyList<DatabaseServer> all = _databases!.All;
        string[] results = await Task.WhenAll(all.Select(async one =>
        {
            string? why = one.Worker.Refused ?? await one.Worker.ScanInTimeAsync(stop).ConfigureAwait(false);
            return why is null
                ? $"{one.Definition.Name}: {one.Worker.OwnAtLastScan} prepared branches of {_around!.Identity.Node}."
                : $"{one.Definition.Name}: {NotScanned} {why}";
        })).ConfigureAwait(false);
        results =
            [.. results, .. _databases.NotServed.Select(name => $"{name}: {NotScanned} {DatabaseHealth.NotServed}")];
        return results.Length == 0 ? "This node has no databases." : string.Join('\n', results.Select(Printable.Of));
    }

    /// <summary>For health checks: it ends no branch, and leaves the schedule of scans as it is.</summary>
    private async Task<string> ProbeAsync(string name, CancellationToken stop)
    {
        if (_databases!.Find(name) is not { Worker.Refused: null } server)
        {
            return $"{name}: {NotScanned} {_databases.Find(name)?.Worker.Refused ?? DatabaseHealth.NotServed}";
        }

        using Deadline late = new(DatabaseLimits.Patience, _around!.Time, stop);
        try
        {
            await server.Database.ScanAsync(late.Token).ConfigureAwait(false);
            return $"{name}: can be scanned.";
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            return $"{name}: {NotScanned} {server.Database.Explain(e)}";
        }
    }
}
