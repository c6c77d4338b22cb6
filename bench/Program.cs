using System.Runtime.InteropServices;
using Ccr.Bench;
using Ccr.Bench.Replicas;
using Ccr.Bench.TwoNode;
using Spectre.Console;

if (args.Length > 0 && args[0] == Child.Verb)
{
    return await Child.RunAsync(args[1..]);
}

// The logs of a benchmark are scratch data, so its nodes need no volume in a container. Child processes inherit this.
Environment.SetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER", "false");

const string Large = "--large";
const string usage = """
    ./ccr bench NAME [--json] [--save] [--large]

      NAME    a benchmark or a group of them, from the list below
      --json  one object a line: {"name","value","unit","against","ratio","reach","holds"}
      --save  writes artifacts/bench/NAME.json too, for each benchmark, with the machine's description
      --large growth also at a hundred times the usual size, which may take half an hour

    CCR_BENCH_QUICK=1 runs the group replicas and messages-backlog with tiny sizes, to check that they work.

    Exit code: 0 every figure reaches its aim, 1 one does not or is missing, 2 the command line is wrong.

    """;

string[] names = [.. args.Where(a => !a.StartsWith('-'))];
string[] known = ["--json", "--save", Large, "--help", "-h"];
string[] wrong = [.. args.Where(a => a.StartsWith('-') && !known.Contains(a))];
IReadOnlyList<IBenchmark> chosen = names.Length == 1 ? Registry.Find(names[0], args.Contains(Large)) : [];
bool asked = args.Contains("--help") || args.Contains("-h");
if (chosen.Count == 0 || wrong.Length > 0 || asked)
{
    TextWriter output = asked ? Console.Out : Console.Error;
    output.WriteLine(usage);
    foreach (IBenchmark benchmark in Registry.All(isLarge: false))
    {
        output.WriteLine($"  {benchmark.Group,-8} {benchmark.Name,-19} {benchmark.Summary}");
    }

    return asked ? 0 : 2;
}

using CancellationTokenSource cancellation = new();
using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using PosixSignalRegistration terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);

Machine machine = Machine.Describe();
bool saves = args.Contains("--save");
bool holds = true;
List<string> saved = [], rows = [];
try
{
    await (args.Contains("--json") ? RunAsync(new JsonReport(Console.Out)) : RunWithTableAsync());
}
catch (OperationCanceledException)
{
    await Console.Error.WriteLineAsync("Stopped.");
    return 2;
}

if (saves)
{
    await Console.Error.WriteLineAsync(saved.Count == 0
        ? "Nothing was saved: no benchmark has ended well, or this directory is not inside a checkout."
        : $"Saved: {string.Join(", ", saved)}");
}

return holds ? 0 : 1;

async Task RunWithTableAsync()
{
    TableReport? table = null;
    await AnsiConsole.Status().StartAsync("starting", async status =>
    {
        table = new TableReport(status);
        await RunAsync(table);
    });
    table!.Print();
    if (rows.Count > 0 && !ReplicaServers.IsQuick)
    {
        Console.WriteLine($"\nRows of docs/reference/performance.md:\n{string.Join('\n', rows)}");
    }
}

async Task RunAsync(IReport report)
{
    foreach (IBenchmark benchmark in chosen)
    {
        cancellation.Token.ThrowIfCancellationRequested();
        report.Progress(benchmark.Summary);
        KeepingReport keeping = new(report);
        try
        {
            await benchmark.RunAsync(keeping, cancellation.Token);
            holds &= keeping.Figures.TrueForAll(figure => figure.Holds);
            rows.AddRange(PageCell.RowsOf(benchmark.Name, keeping.Figures));
            if (saves && Results.Save(benchmark.Name, machine, keeping.Figures) is { } path)
            {
                saved.Add(path);
            }
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            holds = false; // what the others measure may have taken half an hour
            await Console.Error.WriteLineAsync($"{benchmark.Name} has failed: {e}");
        }
    }
}

void Stop(PosixSignalContext signal)
{
    signal.Cancel = true;
    cancellation.Cancel();
}
