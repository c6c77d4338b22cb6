using System.Globalization;
using Ccr.Demo;

namespace Ccr.Bench.Artemis;

/// <summary>
/// How soon a small service answers again when its machine is lost, and what its door costs: three machines of
/// namespaces under TLS, as in ./ccr demo artemis, with samples/shop/app.py alone and one customer.
/// </summary>
internal sealed class TakeOverBenchmark : IBenchmark
{
    private const int Losses = 5;
    private const int Orders = 150; // before each loss
    private const double ReachMs = 300;
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(500);

    public string Name => "artemis-take-over";

    public string Group => "artemis";

    public string Summary => "From the loss of a machine to the first answer through the door of its backup";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        if (!OtherBuild.IsShort)
        {
            string native = await NativeCode.FolderAsync(
                report, ["Services/Manager", "Services/Location", "Ccrctl"], cancellation);
            await MeasureAsync(report, native, cancellation);
        }

        await MeasureAsync(report, native: null, cancellation);
    }

    private async Task MeasureAsync(IReport report, string? native, CancellationToken cancellation)
    {
        string how = native is null ? "as .NET runs it" : "in native code";
        using NativeCode code = new(native);
        using Scratch scratch = Scratch.Create(Cluster.LongestName);
        scratch.Keep = false;
        using Cluster cluster = await Cluster.MakeAsync(scratch.Folder, Silence);
        await cluster.StartAsync("--", "/usr/bin/python3", Customers.InShop("app.py"), "8080");
        using Customers customers = new(cluster.World.Entry, cluster.Address, Cluster.Port, 1);
        List<double> times = [];
        while (times.Count < Losses)
        {
            report.Progress($"{Name} {how}: loss {times.Count + 1} of {Losses}");
            await (times.Count == 0 ? cluster.PairedAsync() : MachineLoss.RepairAsync(cluster)).WaitAsync(cancellation);
            int enough = customers.Answered + Orders;
            await cluster.UntilAsync(() => customers.Answered >= enough, "more is ordered").WaitAsync(cancellation);
            times.Add((await MachineLoss.OfPrimaryAsync(cluster, customers)).TakeOver.TotalMilliseconds);
        }

        if (await customers.SettleAsync(cancellation) is [var wrong, ..])
        {
            throw new InvalidOperationException($"The ledger does not hold: {wrong}.");
        }

        times.Sort();
        double middle = Math.Round(times[Losses / 2]);
        report.Add(new Figure(
            $"machine lost to the first answer, without the detector's limit, {how}", middle, "ms",
            string.Create(CultureInfo.InvariantCulture, $"{Losses} losses: {times[0]:0} to {times[^1]:0}"), null,
            native is null ? "shown" : $"{ReachMs} ms or less", native is null || middle <= ReachMs));
        report.Add(new Figure(
            $"the client's outage, {how}", middle + Silence.TotalMilliseconds, "ms", null, null, null, true)
            .ValueInRow(native is null ? "Median outage in five losses of its machine" : null));
        report.Add(new Figure(
            $"an answer through the door, committed on both, {how}", customers.MedianMs, "ms", null, null, null, true)
            .ValueInRow(native is null ? "Median response time of the service" : null));
    }
}
