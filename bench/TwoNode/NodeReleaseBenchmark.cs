using Ccr.Bench.Db;
using Ccr.Bench.Log;

namespace Ccr.Bench.TwoNode;

/// <summary>Two pairs of nodes take turns. One is built from the last release. Both have today's Client.</summary>
internal sealed class NodeReleaseBenchmark : IBenchmark
{
    public string Name => "two-node-release";

    public string Group => "core";

    public string Summary => "A transaction over the file Servers of two nodes, against nodes of the last release";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: starting two pairs of nodes");
        string released = await ReleaseBuild.ProgramsOfAsync(ReleaseBuild.Last);
        using LogScratch scratch = new();
        await using FileWay now = new(Path.Combine(scratch.Root, "now"));
        await using FileWay last = new(Path.Combine(scratch.Root, "last"));
        await now.StartAsync(FileWay.CurrentNode);
        await last.StartAsync(Path.Combine(released, "Ccr.Node", "release", "ccr-node.dll"));
        report.Progress($"{Name}: warming up");
        await now.WarmUpAsync();
        await last.WarmUpAsync();
        foreach (int clients in new[] { 1, 8, 64 })
        {
            report.Progress($"{Name}: {DbFigures.Clients(clients)}");
            report.Add((await now.CompareAsync(last, "the last release", clients, cancellation)).AtLeast(1.0));
        }

        now.Verify();
        last.Verify();
    }
}
