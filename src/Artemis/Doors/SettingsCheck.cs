using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// Checks a group's settings against one node, for its status. A trial restore cannot, because it has neither the
/// network nor the real directories.
/// </summary>
internal sealed partial class SettingsCheck(CheckpointServerOptions options, bool isBackup)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly OutboundCheck _outbound = new(options.Time);
    private readonly CarrierWatch _carriers = new();
    private long? _checkedAt;
    private GroupSettings _settings = options.Settings;
    private StatusProblem[] _problems = [];
    private string[] _warnings = [];

    internal GroupStatus AddTo(GroupStatus status)
    {
        if (_checkedAt is not { } at || options.Time.GetElapsedTime(at) >= Interval)
        {
            _settings = (isBackup ? GroupSettings.Read(options.Folder) : null) ?? options.Settings;
            (_problems, _checkedAt) = ([.. Problems()], options.Time.GetTimestamp());
        }

        string[] warnings = [.. Warnings()];
        ILogger logger = options.Events;
        foreach (string warning in warnings.Except(_warnings))
        {
            SettingsWarning(logger, warning);
        }

        _warnings = warnings;
        return status with
        {
            Problems = [.. status.Problems, .. _problems],
            Notes = [.. status.Notes, .. warnings],
        };
    }

    /// <summary>A node cannot find an outbound door's host, or has other options than the program.</summary>
    /// <remarks>Correct that node. Do not switch over to it first.</remarks>
    [LoggerMessage(1823, LogLevel.Warning, "{Reason}")]
    private static partial void SettingsWarning(ILogger logger, string reason);

    private IEnumerable<StatusProblem> Problems()
    {
        string?[] objections = isBackup
            ? [
                .. DoorCheck.Objections(_settings),
                ReservedDirectories.Objection(_settings.Files, options.Folder.GroupRoot),
            ]
            : [_settings.Address is { } address ? ServiceAddress.Parse(address).Objection() : null];
        return objections.OfType<string>().Select(why => new StatusProblem(StatusProblem.Settings, why))
            .Concat(DoorCheck.LostLinks(_settings).Concat(_carriers.LostLinks(_settings))
                .Select(why => new StatusProblem(StatusProblem.Network, why)));
    }

    /// <summary>Defects with which a failover still succeeds, and loses nothing.</summary>
    private IEnumerable<string> Warnings()
    {
        string node = options.Settings.Node is null ? "this machine" : options.Node;
        return _outbound.Failures(_settings.Doors).Select(why => $"On {node}: {why}").Concat(
            options.Settings.OwnOptions is { } own
                ? OptionComparison.Differences(_settings, own, node, options.Folder.Name)
                : []);
    }
}
