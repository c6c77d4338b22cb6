using Ccr.Services.Tests;

namespace Ccr.Walkthroughs;

/// <summary>A node believes that it runs in a container, and its directory is in the root file system.</summary>
[Trait("Category", "Integration")]
[Needs("Linux")]
public sealed class VanishingNodeTests : IDisposable
{
    private const string Remedy = "Mount a persistent volume";

    private static readonly string[] Node = ["--node", "tokyo", "--data", "tokyo", "--listen", "127.0.0.1:0"];

    private readonly string _folder;

    public VanishingNodeTests()
    {
        // A temporary directory may be a mount of its own, which counts as a volume.
        string parent = ((string[])["/var/tmp", Path.GetTempPath()]).FirstOrDefault(
                one => ContainerStorage.WhereVanishing(one, File.ReadLines("/proc/self/mountinfo")) is not null)
            ?? throw new MissingPrerequisiteException("/var/tmp", "put it in the root file system");
        _folder = Directory.CreateDirectory(Path.Combine(parent, $"ccr-{Guid.NewGuid():N}"[..12])).FullName;
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("Manager")]
    [InlineData("Node", "--peer", "osaka=0.0.0.0:1")]
    public async Task A_new_log_is_refused(string program, params string[] more)
    {
        ProcessResult run = await RunAsync(program, [.. Node, .. more]);

        Assert.NotEqual(0, run.ExitCode);
        Assert.Contains(Remedy, run.ToString());
        Assert.False(AtomicActionLog.LogInspector.HasBegun(Path.Combine(_folder, "tokyo", "log")));
    }

    [Fact]
    public async Task A_trial_takes_no_database_from_outside_and_its_log_is_recovered_before_a_refusal()
    {
        using (TestProcess trial = Programs.Command("Node", _folder, Node).Start())
        {
            await trial.PrintsAsync("Ctrl-C");
            ProcessResult added = await RunAsync(
                "Ccrctl", "--data", "tokyo", "databases", "add", "orders", "--connection", "Host=0.0.0.0;Port=1");
            Assert.Contains(Remedy, added.ToString());
            trial.Signal("KILL");
            await trial.WaitAsync();
        }

        Assert.Contains(Remedy, (await RunAsync("Manager", Node)).ToString());

        using TestProcess again = Programs.Command("Node", _folder, Node).Start();
        Assert.Equal("Node tokyo is up, epoch 3.", await again.PrintsAsync("Node")); // the refused start ran the log
    }

    private Task<ProcessResult> RunAsync(string program, params string[] arguments) =>
        (Programs.Command(program, _folder, arguments) with { Input = "", Limit = TimeSpan.FromMinutes(1) })
            .RunAsync(expected: null);
}
