using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;

namespace Ccr.Demo;

/// <summary>./ccr demo replicas: replicas of a shop and of a service fail and are replaced, under load.</summary>
internal sealed class ReplicasDemo(Site site, TextWriter words, CancellationToken cancellation)
{
    private const int OrdersBetween = 10;

    /// <summary>Like a preStop hook: the balancer's requests that are on their way still arrive.</summary>
    private const int DrainMs = 500;

    private static readonly (string File, string Package)[] Needs =
    [
        ("/usr/sbin/nginx", "nginx"), ("/usr/lib/postgresql", "postgresql"), ("/usr/bin/nsenter", "util-linux"),
        ("/sbin/ip", "iproute2"),
    ];

    private readonly Ledger _ledger = new(site);
    private readonly List<(string What, TimeSpan Locked)> _events = [];

    /// <exception cref="DemoFailedException">This machine lacks something.</exception>
    public static void CheckMachine()
    {
        string[] missing = [.. Needs.Where(need => !Path.Exists(need.File)).Select(need => need.Package)];
        string? complaint = !OperatingSystem.IsLinux() ? "The replicas run in Linux namespaces."
            : missing.Length > 0 ? $"The replicas need more: sudo apt-get install {string.Join(' ', missing)}"
            : !File.Exists(Container.Program) ? $"{Container.Program} is missing: ./ccr demo replicas builds it."
            : null;
        if (complaint is not null)
        {
            throw new DemoFailedException(complaint);
        }
    }

    public static async Task<int> RunAsync(Scratch scratch, DemoOptions options, CancellationToken cancellation)
    {
        TextWriter words = options.Json ? Console.Error : Console.Out;
        words.WriteLine("Starting two PostgreSQL servers, nginx, three replicas of a shop and two of its billing ...");
        using World world = await World.StartAsync(scratch.Folder).ConfigureAwait(false);
        using Site site = new(world);
        ReplicasDemo demo = new(site, words, cancellation);
        List<string> findings = await demo.PlayAsync(options.IsShort).ConfigureAwait(false);
        scratch.Keep = options.Keep || findings.Count > 0;
        findings.Take(20).ToList().ForEach(finding => words.WriteLine($"WRONG: {finding}"));
        if (options.Json)
        {
            Console.Out.WriteLine(demo.Json(findings.Count).ToJsonString());
        }

        words.WriteLine(findings.Count > 0 ? $"The logs and databases are kept in {scratch.Folder}." : demo.Summary());
        return findings.Count == 0 ? 0 : 1;
    }

    private async Task<List<string>> PlayAsync(bool isShort)
    {
        await site.StartAsync(Ledger.Customers).WaitAsync(cancellation).ConfigureAwait(false);
        await site.AddAsync(Site.Billing, 2, cancellation).ConfigureAwait(false);
        await site.AddAsync(Site.Shop, 3, cancellation).ConfigureAwait(false);
        words.WriteLine("Each replica has namespaces of its own, a read-only file system, and no name or volume.");
        words.WriteLine($"{Ledger.Customers} customers order, and keep a ledger. An order changes three databases.");
        _ledger.Open();
        try
        {
            await KillAsync(Site.Shop, isSilent: false).ConfigureAwait(false);
            await KillAsync(Site.Billing, isSilent: false).ConfigureAwait(false);
            await (isShort ? Task.CompletedTask : PlayMoreAsync()).ConfigureAwait(false);
            await _ledger.ServedAsync(OrdersBetween, cancellation).ConfigureAwait(false);
        }
        finally
        {
            await _ledger.CloseAsync().WaitAsync(cancellation).ConfigureAwait(false);
        }

        // An order that nginx gave up on can still commit between the reads. A real fault shows in both checks.
        List<string> findings = await CheckAsync().ConfigureAwait(false);
        return findings.Count == 0 ? findings : await CheckAsync().ConfigureAwait(false);

        async Task<List<string>> CheckAsync()
        {
            await site.Locks.ReleasedAsync(Stopwatch.GetTimestamp(), cancellation).ConfigureAwait(false);
            return await _ledger.CheckAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task PlayMoreAsync()
    {
        await KillAsync(Site.Shop, isSilent: true).ConfigureAwait(false);
        await PauseAsync(Site.Shop).ConfigureAwait(false);
        await PauseAsync(Site.Billing).ConfigureAwait(false);
        await StepAsync("the shop is scaled down to one replica", async () =>
        {
            TimeSpan first = await StopAsync(site.ReplicasOf(Site.Shop)[0]).ConfigureAwait(false);
            return new[] { first, await StopAsync(site.ReplicasOf(Site.Shop)[0]).ConfigureAwait(false) }.Max();
        }).ConfigureAwait(false);
        await site.AddAsync(Site.Shop, 2, cancellation).ConfigureAwait(false);
        await StepAsync("all five replicas are redeployed", async () =>
        {
            List<TimeSpan> locked = [];
            foreach (Container old in site.ReplicasOf(Site.Billing).Concat(site.ReplicasOf(Site.Shop)))
            {
                await site.AddAsync(old.Role, 1, cancellation).ConfigureAwait(false);
                locked.Add(await StopAsync(old).ConfigureAwait(false));
            }

            return locked.Max();
        }).ConfigureAwait(false);
    }

    /// <summary>The replacement starts only afterwards, so it is a running replica that recovers.</summary>
    private async Task KillAsync(string role, bool isSilent)
    {
        Container victim = site.ReplicasOf(role)[0];
        string what = isSilent ? $"{victim.Name} loses its machine" : $"kill -9 of {victim.Name}, with its disk";
        await StepAsync(what, async () =>
        {
            long since = await CatchAsync(victim).ConfigureAwait(false);
            await (isSilent ? victim.UnplugAsync() : Task.CompletedTask).ConfigureAwait(false);
            await victim.SignalAsync("KILL").ConfigureAwait(false);
            await victim.ExitedAsync().ConfigureAwait(false);
            site.Delete(victim);
            await site.WithdrawAsync(victim).ConfigureAwait(false);
            return await site.Locks.ReleasedAsync(since, cancellation).ConfigureAwait(false);
        }).ConfigureAwait(false);
        await site.AddAsync(role, 1, cancellation).ConfigureAwait(false);
    }

    private Task PauseAsync(string role)
    {
        Container victim = site.ReplicasOf(role)[0];
        return StepAsync($"{victim.Name} is paused, and wakes up", async () =>
        {
            long since = await CatchAsync(victim).ConfigureAwait(false);
            TimeSpan locked = await site.Locks.ReleasedAsync(since, cancellation).ConfigureAwait(false);
            await victim.SignalAsync("CONT").ConfigureAwait(false);
            await Site.UntilAsync(() => site.IsReadyAsync(victim), $"{victim.Name} is ready again", cancellation)
                .ConfigureAwait(false);
            return locked;
        });
    }

    /// <summary>Stops it as Kubernetes does. Returns how long rows stayed locked after its exit.</summary>
    private async Task<TimeSpan> StopAsync(Container replica)
    {
        await site.WithdrawAsync(replica).ConfigureAwait(false);
        await Task.Delay(DrainMs, cancellation).ConfigureAwait(false);
        await replica.SignalAsync("TERM").ConfigureAwait(false);
        await Site.UntilAsync(() => Task.FromResult(replica.HasExited), $"{replica.Name} stopped", cancellation)
            .ConfigureAwait(false);
        long since = Stopwatch.GetTimestamp();
        site.Delete(replica);
        return await site.Locks.ReleasedAsync(since, cancellation).ConfigureAwait(false);
    }

    private Task<long> CatchAsync(Container victim) =>
        site.Locks.CatchAsync(() => victim.SignalAsync("STOP"), () => victim.SignalAsync("CONT"), cancellation);

    private async Task StepAsync(string what, Func<Task<TimeSpan>> step)
    {
        await _ledger.ServedAsync(OrdersBetween, cancellation).ConfigureAwait(false);
        words.Write($"  after {_ledger.Count(Told.Confirmed),5} orders: {what} ... ");
        _events.Add((what, await step().ConfigureAwait(false)));
        words.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"rows stayed locked for {_events[^1].Locked.TotalSeconds:0.0} s."));
    }

    private string Summary() => string.Create(CultureInfo.InvariantCulture, $"""
        Each of the {_ledger.Count(Told.Confirmed)} confirmed orders is in all three databases.
        Each of the {_ledger.Count(Told.RolledBack)} orders that were reported as rolled back is in none.
        Each of the {_ledger.Count(Told.Unknown)} orders without an answer is in all three or in none.
        No lock is left. Rows stayed locked for {_events.Max(e => e.Locked.TotalSeconds):0.0} s at most.
        """);

    private JsonObject Json(int findings) => new()
    {
        ["confirmed"] = _ledger.Count(Told.Confirmed),
        ["rolledBack"] = _ledger.Count(Told.RolledBack),
        ["unknown"] = _ledger.Count(Told.Unknown),
        ["wrong"] = findings,
        ["events"] = new JsonArray(
        [
            .. _events.Select(one => new JsonObject
            {
                ["what"] = one.What,
                ["lockedMs"] = (int)one.Locked.TotalMilliseconds,
            }),
        ]),
    };
}
