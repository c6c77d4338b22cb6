using System.Globalization;
using System.Text.Json.Nodes;
using Ccr.Artemis;

namespace Ccr.Demo;

/// <summary>./ccr demo artemis: a shop of three tiers loses one machine after the other, and no order.</summary>
internal static class ShopDemo
{
    private const int CustomerCount = 4;
    private const int OrdersLeast = 20; // between two losses, and up to three times as many
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan EndPatience = TimeSpan.FromMinutes(2);

    private static readonly (string File, string Package)[] Needs =
    [
        ("/usr/sbin/nginx", "nginx"), ("/usr/lib/postgresql", "postgresql"), ("/usr/bin/nsenter", "util-linux"),
        ("/usr/lib/python3/dist-packages/psycopg2", "python3-psycopg2"), ("/sbin/ip", "iproute2"),
    ];

    public static async Task<int> RunAsync(Scratch scratch, DemoOptions options, CancellationToken cancellation)
    {
        TextWriter words = options.Json ? Console.Error : Console.Out;
        words.WriteLine("Starting three machines: tokyo runs nginx, Python and PostgreSQL, osaka keeps the backup, "
            + "kyoto is the witness ...");
        using Cluster cluster = await Cluster.MakeAsync(scratch.Folder, Silence).ConfigureAwait(false);
        await cluster.StartAsync("--files", ".", "--", Customers.InShop("start.sh")).WaitAsync(cancellation)
            .ConfigureAwait(false);
        await cluster.UntilAsync(
            () => File.Exists(Path.Combine(cluster.Primary.Disk, "work", "nginx.pid")), "the shop is open")
            .WaitAsync(cancellation).ConfigureAwait(false);
        using Customers customers = new(cluster.World.Entry, cluster.Address, Cluster.Port, CustomerCount);
        words.WriteLine($"{CustomerCount} customers order at {cluster.Address}:{Cluster.Port}, and keep a ledger.");

        List<MachineLoss> losses = await LoseMachinesAsync(cluster, customers, options.Losses, words)
            .WaitAsync(cancellation).ConfigureAwait(false);
        List<string> findings = await customers.SettleAsync(cancellation).WaitAsync(EndPatience, cancellation)
            .ConfigureAwait(false);
        scratch.Keep = options.Keep || findings.Count > 0;
        findings.Take(20).ToList().ForEach(finding => words.WriteLine($"NOT AS IT SHOULD BE: {finding}"));
        if (options.Json)
        {
            Console.Out.WriteLine(Json(customers, losses, findings.Count).ToJsonString());
        }

        words.WriteLine(findings.Count > 0 ? $"The machines' disks are kept in {scratch.Folder}." : Words(customers));
        return findings.Count == 0 ? 0 : 1;
    }

    /// <exception cref="DemoFailedException">This machine lacks something.</exception>
    public static void CheckMachine()
    {
        string[] missing = [.. Needs.Where(need => !Path.Exists(need.File)).Select(need => need.Package)];
        if (JacketFiles.Complaint() is { } complaint)
        {
            throw new DemoFailedException(complaint);
        }

        if (missing.Length > 0)
        {
            throw new DemoFailedException($"The shop needs more: sudo apt-get install {string.Join(' ', missing)}");
        }
    }

    private static async Task<List<MachineLoss>> LoseMachinesAsync(
        Cluster cluster, Customers customers, int count, TextWriter words)
    {
        List<MachineLoss> losses = [];
        while (losses.Count < count)
        {
            int enough = customers.Answered + Random.Shared.Next(OrdersLeast, 3 * OrdersLeast);
            await cluster.UntilAsync(() => customers.Answered >= enough, "more is ordered").ConfigureAwait(false);
            await cluster.PairedAsync().ConfigureAwait(false);
            await Task.Delay(Random.Shared.Next((int)customers.MedianMs + 1)).ConfigureAwait(false); // at any step
            words.Write($"  after {customers.Answered,4} orders: kill -9 of all of {cluster.Primary.Name} ... ");
            MachineLoss loss = await MachineLoss.OfPrimaryAsync(cluster, customers).ConfigureAwait(false);
            losses.Add(loss);
            words.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{cluster.Primary.Name} answers after a pause of {loss.Pause.TotalSeconds:0.00} s."));
            if (losses.Count < count)
            {
                await MachineLoss.RepairAsync(cluster).ConfigureAwait(false);
                words.WriteLine($"  {loss.Lost} is back, and keeps the backup.");
            }
        }

        return losses;
    }

    private static string Words(Customers customers) => string.Create(CultureInfo.InvariantCulture, $"""
        Each of the {customers.Answered} acknowledged orders is in the database once, with the number that was told.
        {customers.Unknown.Length} times a customer's connection was reset, and he ordered anew.
        Half of the answers took {customers.MedianMs:0} ms or less: each left when both machines had committed it.
        Of each pause, {Silence.TotalSeconds:0} s is the silence that a backup waits for (--take-over).
        """);

    private static JsonObject Json(Customers customers, List<MachineLoss> losses, int findings) => new()
    {
        ["acknowledged"] = customers.Answered,
        ["reset"] = customers.Unknown.Length,
        ["wrong"] = findings,
        ["answerMedianMs"] = customers.MedianMs,
        ["silenceMs"] = Silence.TotalMilliseconds,
        ["pausesMs"] = new JsonArray([.. losses.Select(loss => JsonValue.Create((int)loss.Pause.TotalMilliseconds))]),
    };
}
