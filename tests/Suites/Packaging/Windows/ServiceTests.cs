using Ccr.Windows.Support;

namespace Ccr.Windows;

/// <summary>ccrctl service, with wine's service control manager.</summary>
[Collection(nameof(Wine))]
[Trait("Category", "Long")]
public sealed class ServiceTests(Wine wine) : IAsyncLifetime
{
    private const string Settings = @"C:\node.json", Data = @"C:\ProgramData\Ccr\kyoto";

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await wine.RunAsync("ccrctl", "service", "remove");

    [Fact]
    public async Task A_service_starts_with_the_machine_writes_events_and_stops_in_order()
    {
        Assert.Contains("ccr-node\trunning\twith the machine", await InstallAsync(0, "Lanes"));
        await wine.RunAsync("ccrctl", "--data", Data, "run", "kyoto.files:a write 1");
        await wine.Machine.SaysAsync("kyoto.files (incarnation 1)");

        await wine.ResetAsync();
        await wine.Machine.SaysAsync("was not stopped cleanly");
        await wine.RunAsync("ccrctl", "service", "status");

        await wine.RunAsync("ccrctl", "service", "remove");
        Assert.Contains("No service", await wine.RunAsync(3, "ccrctl", "service", "status"));
        Assert.Contains("\"notices\": []", await wine.RunAsync("ccrctl", "--data", Data, "log", "verify", "--json"));
    }

    [Fact]
    public async Task A_wrong_setting_is_in_the_event_log_and_the_service_stays_stopped()
    {
        Assert.Contains("Get-WinEvent", await InstallAsync(3, "Lames"));

        await wine.Machine.SaysAsync("There is no setting 'Lames'");
        Assert.Contains("ccr-node\tstopped", await wine.RunAsync(3, "ccrctl", "service", "status"));
    }

    private async Task<string> InstallAsync(int code, string setting)
    {
        await File.WriteAllTextAsync(
            wine.OnLinux(Settings),
            $$"""{ "Node": "kyoto", "Data": "C:/ProgramData/Ccr/kyoto", "Manager": { "{{setting}}": 2 } }""");
        return await wine.RunAsync(code, "ccrctl", "service", "install", "--config", Settings);
    }
}
