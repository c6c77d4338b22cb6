using System.Diagnostics;
using Ccr.CcrManager;
using Ccr.Resources.Databases;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Replicas of the application "shop", which keeps its log in the first of its databases.</summary>
public abstract class ReplicaTest(Servers servers, ITestOutputHelper output)
    : TwoDatabasesTest(servers, output), IAsyncLifetime
{
    protected const string InLog = "Ccr:DatabasesDecide=false";
    protected const string BeforeDecision = "before-force:log-commit", AfterDecision = "after-force:log-commit";

    private readonly List<IHost> _hosts = [];

    protected ITestOutputHelper Output { get; } = output;

    /// <summary>The one that was started last in this process.</summary>
    protected IHost LastReplica => _hosts[^1];

    /// <summary>The store of each event LogPlaceChosen.</summary>
    protected string[] Stores => Seen.Values(1210, "Store");

    /// <summary>The slot of each event LogTakenOver.</summary>
    protected string[] Adopted => [.. Seen.Values(40, "Self").Select(self => string.Concat(self.TakeWhile(IsOfName)))];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await StopReplicasAsync();
        Dispose();
    }

    protected async Task StopReplicasAsync()
    {
        foreach (IHost host in _hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }

        _hosts.Clear();
    }

    protected static string[] SettingsOf(params Db[] databases) =>
        ["Ccr:Application=shop", $"Ccr:LogDatabase={databases[0].Name}", .. databases.SelectMany(one => one.Settings)];

    /// <summary>The same without a word about the log. Databases are preferred in the order of their names.</summary>
    protected static string[] DefaultsOf(params Db[] databases) =>
        ["Ccr:Application=shop", .. databases.SelectMany(one => one.Settings)];

    /// <summary>A process without a home or a temporary directory: it has no disk to lose.</summary>
    /// <param name="settings">Its configuration.</param>
    /// <param name="mode">See the worker's class Replica.</param>
    /// <param name="failpoint">Where it kills itself.</param>
    /// <param name="pauses">True: it pauses there instead.</param>
    protected static Task<Worker> StartProcessAsync(
        string[] settings, string mode = "managed", string failpoint = "", bool pauses = false) => Worker.StartAsync(
        [.. settings, $"Replica={mode}"],
        ("HOME", "/proc/none"), ("XDG_DATA_HOME", "/proc/none"), ("TMPDIR", "/proc/none"),
        ("CCR_FAILPOINT", failpoint), ("CCR_FAILPOINT_STOPS", pauses ? "1" : ""));

    protected static CcrRuntime CcrOf(IHost host) => host.Services.GetRequiredService<CcrRuntime>();

    protected static async Task<string> HealthAsync(IHost host)
    {
        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        return $"{report.Status} {report.Entries["ccr"].Description}".TrimEnd();
    }

    protected static async Task<string> BecomesAsync(IHost host, HealthStatus status, string words = "")
    {
        string health = "";
        await Until.TrueAsync(
            async () => (health = await HealthAsync(host)).StartsWith($"{status}", StringComparison.Ordinal)
                && health.Contains(words, StringComparison.Ordinal),
            $"the replica is {status}: {words}", 60_000);
        return health;
    }

    /// <summary>Waits until a problem of the store makes the replica Degraded.</summary>
    private protected static async Task ReportsAsync(IHost host, StoreProblemKind kind, string subject)
    {
        await Until.TrueAsync(
            () => CcrOf(host).Parts.Manager?.Runner.Store is SqlSlotStore store
                && store.Problems.Any(one => one.Kind == kind && one.Subject == subject),
            $"the store reports {kind} of {subject}", 60_000);
        await BecomesAsync(host, HealthStatus.Degraded);
    }

    /// <summary>Waits until the replica is Unhealthy for this reason.</summary>
    private protected static async Task IsUnhealthyAsync(IHost host, SlotReasonKind kind)
    {
        await Until.TrueAsync(
            () => CcrOf(host).Parts.Manager!.Runner.Ask(owner => owner.WhyUnhealthy)?.Kind == kind, $"{kind}", 60_000);
        await BecomesAsync(host, HealthStatus.Unhealthy);
    }

    protected static async Task PreparedAsync(params Db[] databases)
    {
        foreach (Db one in databases)
        {
            await Until.TrueAsync(one.HasPreparedAsync, $"{one.Name} has a prepared branch", 60_000);
        }
    }

    /// <summary>Repeats a transaction after transient errors, as a caller would.</summary>
    protected static Task GoesOnAsync(Worker worker, int row, params Db[] databases) => Until.TrueAsync(
        async () =>
        {
            worker.Write(row, databases);
            string answer = await worker.AnswerAsync();
            Assert.Contains(answer, (string[])["transient", "manager", "database"]);
            return answer != "transient";
        },
        "the replica commits again", 60_000);

    /// <summary>A replica in this process.</summary>
    protected async Task<IHost> StartReplicaAsync(string[] settings, Action<CcrBuilder>? more = null)
    {
        IHost host = HostOf(services => services.AddCcr(more), settings);
        _hosts.Add(host);
        await host.StartAsync();
        return host;
    }

    protected async Task TimedAsync(string what, Task wait)
    {
        long since = Stopwatch.GetTimestamp();
        await wait;
        Output.WriteLine($"{what} after {Stopwatch.GetElapsedTime(since).TotalSeconds:0.0} s");
    }

    private static bool IsOfName(char letter) => char.IsAsciiLetterOrDigit(letter) || letter == '-';
}
