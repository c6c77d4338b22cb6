namespace Ccr.Ccrctl.SystemServices;

/// <summary>One installed service.</summary>
/// <param name="Name">As the system calls it.</param>
/// <param name="State">Running, stopped, or the system's word for what lies between.</param>
/// <param name="StartsWithMachine">False where somebody has disabled it.</param>
internal sealed record ServiceState(string Name, string State, bool StartsWithMachine)
{
    public const string Running = "running", Stopped = "stopped";
}

/// <summary>The services that run this machine's node. Installing and removing can be repeated.</summary>
internal interface INodeServices
{
    /// <summary>Where the node's settings are kept.</summary>
    string SettingsFile { get; }

    /// <summary>The command that shows what the services have said.</summary>
    string Messages { get; }

    /// <summary>The folder of a node for which none is named.</summary>
    string DataOf(string node);

    /// <summary>Sets up account, settings, folder and services, which then start with the machine.</summary>
    Task InstallAsync(NodeSettings settings, string programs, CancellationToken cancellation);

    /// <summary>Starts them, anew where they run.</summary>
    Task StartAsync(CancellationToken cancellation);

    /// <summary>Stops and removes them; settings and data stay.</summary>
    Task RemoveAsync(CancellationToken cancellation);

    /// <summary>Those that are installed.</summary>
    Task<IReadOnlyList<ServiceState>> StatesAsync(CancellationToken cancellation);
}
