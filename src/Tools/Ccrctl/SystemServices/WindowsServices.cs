using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using System.ServiceProcess;
using Ccr.Transport;

namespace Ccr.Ccrctl.SystemServices;

/// <summary>
/// The service ccr-node, which runs the whole node. Three services would have three accounts, and could not share one
/// private folder.
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsServices(SystemTool tool) : INodeServices
{
    private const string Name = "ccr-node";
    private const int NoSuchService = 1060;

    private static readonly TimeSpan ChangeLimit = TimeSpan.FromSeconds(60);
    private static readonly ServiceAccount Account = new(Name);
    private static readonly string Sc = Path.Combine(Environment.SystemDirectory, "sc.exe");
    private static readonly string Home =
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.CommonApplicationData), "Ccr");

    public string SettingsFile => Path.Combine(Home, "node.json");

    public string Messages => $"Get-WinEvent -ProviderName {Name} -MaxEvents 20 | Format-List";

    public string DataOf(string node) => Path.Combine(Home, node);

    public async Task InstallAsync(NodeSettings settings, string programs, CancellationToken cancellation)
    {
        string program = Path.Combine(programs, Name + ".exe");
        Check(settings, program);
        Stop();
        NodeFiles.MakePrivateFolder(Home);
        Account.Allow(new DirectoryInfo(Home), FileSystemRights.ReadAndExecute);
        await File.WriteAllTextAsync(SettingsFile + ".new", settings.Text, cancellation);
        NodeFiles.Replace(SettingsFile + ".new", SettingsFile);
        NodeFiles.MakePrivateFolder(settings.Data);
        Account.Give(new DirectoryInfo(settings.Data));
        if (!EventLog.SourceExists(Name))
        {
            EventLog.CreateEventSource(Name, "Application"); // the service's own account may not
        }

        string[][] steps =
        [
            [
                State() is null ? "create" : "config", Name, "binPath=", $"\"{program}\" --config \"{SettingsFile}\"",
                "start=", "auto", "obj=", Account.Name, "DisplayName=", "Ccr node",
            ],
            ["description", Name, $"CCR Manager, Location Server and file Server of the node {settings.Node}."],
            ["failure", Name, "reset=", "60", "actions=", "restart/1000"],
        ];
        foreach (string[] step in steps)
        {
            await tool.RunAsync([Sc, .. step], cancellation);
        }
    }

    public Task StartAsync(CancellationToken cancellation)
    {
        Stop();
        Control(service => service.Start());
        return Task.CompletedTask;
    }

    /// <summary>The source of events stays, so that old ones can still be read.</summary>
    public Task RemoveAsync(CancellationToken cancellation)
    {
        Stop();
        return tool.RunAsync([Sc, "delete", Name], cancellation);
    }

    public Task<IReadOnlyList<ServiceState>> StatesAsync(CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<ServiceState>>(State() is { } state ? [state] : []);

    private static void Check(NodeSettings settings, string program)
    {
        if (!File.Exists(program))
        {
            throw new IOException($"There is no '{program}': name its directory with --programs.");
        }

        string profile = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile) + '\\';
        if (program.StartsWith(profile, StringComparison.OrdinalIgnoreCase))
        {
            throw new IOException(
                $"A service may not read '{program}', which is in your profile: move its directory to "
                + $@"'{Environment.GetFolderPath(Environment.SpecialFolder.ProgramFiles)}\Ccr'.");
        }

        // Every user may make folders in ProgramData, and could choose the service's settings so.
        using WindowsIdentity me = WindowsIdentity.GetCurrent();
        if (Directory.Exists(Home)
            && new DirectoryInfo(Home).GetAccessControl().GetOwner(typeof(SecurityIdentifier)) is SecurityIdentifier by
            && by != me.User && by != me.Owner && !by.IsWellKnown(WellKnownSidType.BuiltinAdministratorsSid)
            && !by.IsWellKnown(WellKnownSidType.LocalSystemSid))
        {
            throw new IOException($"'{Home}' belongs to another user, {by}: inspect it, and move it away.");
        }

        NodeSettings.RefuseForeign(settings.Data);
    }

    private static ServiceState? State()
    {
        ServiceState? state = null;
        Control(service => state = new ServiceState(
            Name, service.Status.ToString().ToLowerInvariant(), service.StartType == ServiceStartMode.Automatic));
        return state;
    }

    private static void Stop() => Control(service =>
    {
        if (service.Status is not (ServiceControllerStatus.Stopped or ServiceControllerStatus.StopPending))
        {
            service.Stop(stopDependentServices: false);
        }

        service.WaitForStatus(ServiceControllerStatus.Stopped, ChangeLimit);
    });

    private static void Control(Action<ServiceController> act)
    {
        using ServiceController service = new(Name);
        try
        {
            act(service);
        }
        catch (InvalidOperationException none) when (
            none.InnerException is Win32Exception { NativeErrorCode: NoSuchService })
        {
            // Then there is nothing to tell or to stop.
        }
        catch (Exception failure) when (failure is InvalidOperationException or System.ServiceProcess.TimeoutException)
        {
            throw new IOException($"The service {Name}: {failure.GetBaseException().Message}", failure);
        }
    }
}
