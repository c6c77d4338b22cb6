using Ccr.CcrManager.Health;
using Ccr.CcrManager.Operator;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager;

/// <content>The manager's health, and whether it admits new transactions.</content>
internal sealed partial class ManagerRuntime
{
    private readonly Lock _admission = new();
    private readonly Drain _drain;
    private DiskWatch? _disk;

    /// <summary>What is wrong with this node.</summary>
    public HealthMonitor Health { get; }

    /// <summary>The part of that report which needs no I/O.</summary>
    public IHealthSource TransactionHealth { get; private set; } = null!;

    /// <summary>True while it takes new transactions. It does not depend on peers or databases.</summary>
    public bool IsReady => WhyNotReady is null;

    public string? WhyNotReady =>
        Failure ?? WhyNotAdmitted?.Text ?? (_disk is { IsFull: true } ? "The disk of the log is full." : null);

    private Refusal? WhyNotAdmitted =>
        _stopping ? new Refusal(RefusalCode.Stopping, $"Node {Self.Node} is stopping: try again when it is back.")
        : _wasFull ? new Refusal(
            RefusalCode.LogFull,
            $"The log of {Self.Node} is near its limit: try again when other transactions have ended, or raise the "
            + "limit.")
        : _whyRefused?.Invoke() is { } why ? new Refusal(RefusalCode.RetryLater, why.ToString())
        : _drain.IsOn ? LeasePool.Drained(Self.Node)
        : null;

    private HealthFindings NewFindings()
    {
        HealthFindings findings = new(Self.Node.Value, _home.HasSocket ? _layout.Root : null);
        if (_communication.SessionReceiver.AreClientsWaiting)
        {
            findings.Failed("", "The manager is still starting, so its databases were not checked.");
        }

        return findings;
    }

    /// <summary>Before the first session.</summary>
    private void StartHealth()
    {
        _disk = _home.HasLocalLog && !_options.IsAdopted
            ? new DiskWatch(_layout.LogDirectory, _layout.Root, FreeSpace.Of, _logger)
            : null;
        Health.Add(TransactionHealth = new TransactionHealth(_lanes, _failure, Links.Book, _time));
        Health.Add(new LogHealth(_log, _feed!, _disk));
        Health.Add(_drain);
        if (!_options.IsAdopted)
        {
            _options.Network?.IsDrained = false;
            _communication.ReportTo(Health);
        }

        PeerRetirement retirement = new(_lanes, Links, _communication.Handlers.Location, _logger);
        _communication.Handlers.Maintenance = new MaintenanceHandler(
            Health, _drain, retirement,
            new ServerRetirement(_lanes, _communication.Handlers.Registry, _communication.Handlers.Location.Servers));
    }

    private void UpdateAdmission()
    {
        lock (_admission)
        {
            _communication.SessionReceiver.Admit(WhyNotAdmitted);
            if (!_options.IsAdopted)
            {
                _options.Network?.IsDrained = _drain.IsOn;
            }
        }
    }
}
