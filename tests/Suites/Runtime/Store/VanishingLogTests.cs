using Ccr.CcrManager;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>The process believes that it runs in a container, and the log is in the root file system.</summary>
[Trait("Category", "Integration")]
[Needs("Linux")]
public sealed class VanishingLogTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const string InContainer = "DOTNET_RUNNING_IN_CONTAINER", Remedy = "Ccr:AllowVolatileDirectory=true";

    [Fact]
    public Task A_new_log_is_refused_unless_it_is_declared() => InContainerAsync(async root =>
    {
        IOException ofRuntime = await Assert.ThrowsAsync<IOException>(() => StartAsync([], ccr => ccr.UseLog(root)));
        using IHost host = HostOf(services => services.AddEmbeddedCcrManager(
            options => (options.Root, options.Application) = (root, "shop")));
        IOException ofManager = await Assert.ThrowsAsync<IOException>(() => host.StartAsync());

        Assert.All([ofRuntime, ofManager], refused => Assert.Contains(Remedy, refused.Message));
        Assert.Empty(Directory.GetFileSystemEntries(root));
        await using CcrRuntime declared =
            await StartAsync([], ccr => ccr.UseLog(root).UseConfiguration(Configuration(Remedy)));
        Assert.StartsWith(root, declared.NodeFolder);
    });

    [Fact]
    public Task A_log_in_a_database_needs_no_volume() => InContainerAsync(async _ =>
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");

        await WriteAsync(CcrOf(await StartReplicaAsync(DefaultsOf(orders, stock))), 1, orders, stock);

        await AssertEndedAsync(1, isThere: true, orders, stock);
    });

    [Fact]
    public Task An_existing_log_is_recovered_before_the_refusal() => InContainerAsync(async root =>
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = [.. DefaultsOf(orders, stock), InLog, $"Ccr:LogFolder={root}", "CcrEmbedded:QuietMs=1"];
        await using (Worker killed = await StartProcessAsync([.. settings, Remedy], failpoint: AfterDecision))
        {
            killed.Write(1, orders, stock);
            await killed.ExitCodeAsync();
        }

        await PreparedAsync(orders, stock);

        IOException refused = await Assert.ThrowsAsync<IOException>(
            () => StartReplicaAsync([.. settings, "Ccr:RecoveryTimeoutMs=-1"]));

        Assert.EndsWith($"{Remedy}.", refused.Message);
        await AssertEndedAsync(1, isThere: true, orders, stock);
    });

    private static async Task InContainerAsync(Func<string, Task> test)
    {
        // A temporary directory may be a mount of its own, which counts as a volume.
        string[] mounts = await File.ReadAllLinesAsync("/proc/self/mountinfo");
        string? parent = ((string[])["/var/tmp", Path.GetTempPath(), AppContext.BaseDirectory])
            .FirstOrDefault(one => ContainerStorage.WhereVanishing(one, mounts) is not null);
        string root = Directory.CreateDirectory(Path.Combine(
            parent ?? throw new MissingPrerequisiteException("/var/tmp", "put it in the root file system"),
            $"ccr-{Guid.NewGuid():N}"[..12])).FullName;
        string? before = Environment.GetEnvironmentVariable(InContainer);
        Environment.SetEnvironmentVariable(InContainer, "true");
        try
        {
            await test(root);
        }
        finally
        {
            Environment.SetEnvironmentVariable(InContainer, before);
            Directory.Delete(root, recursive: true);
        }
    }
}
