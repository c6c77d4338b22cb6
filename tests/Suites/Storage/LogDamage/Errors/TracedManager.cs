using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;

namespace Ccr.LogFaults.Tests.Errors;

/// <summary>A call that a thread of the manager made on a file of the log.</summary>
internal sealed record TracedCall(int Thread, string Name, string Line);

/// <summary>A real ccr-manager, under strace or alone.</summary>
internal sealed partial class TracedManager : IDisposable
{
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(20);
    private readonly string _folder;
    private readonly string _trace;
    private readonly TestProcess _process;

    /// <param name="folder">The test's folder; the node's is below.</param>
    /// <param name="trace">The calls to be traced, or null: no strace.</param>
    /// <param name="inject">What strace does to one of them, or null.</param>
    internal TracedManager(string folder, string? trace, string? inject)
    {
        _folder = folder;
        _trace = Path.Combine(folder, "strace.txt");
        string log = Path.Combine(Node, "log");
        string program = ThisBuild.OutputOf("Ccr.Services.Manager", "ccr-manager.dll");
        List<string> words = ["dotnet", program, "--node", "tokyo", "--data", Node];
        if (trace is not null)
        {
            List<string> strace = ["strace", "-f", "-y", "-o", _trace, "-P", log];
            foreach (string file in (string[])["identity", "identity.new", "witness", "lock", "records.00000000"])
            {
                strace.AddRange(["-P", Path.Combine(log, file)]);
            }

            // With a filter by status, strace prints each call on one line, whatever other threads do meanwhile.
            strace.AddRange(["-e", "trace=" + trace, "-e", "status=successful,failed"]);
            strace.AddRange(inject is null ? [] : ["-e", "inject=" + inject]);
            words = [.. strace, .. words];
        }

        _process = new TestCommand([.. words]).Start();
    }

    internal string Node => Path.Combine(_folder, "tokyo");

    internal Task Ended => _process.Exited;

    internal int ExitCode => _process.ExitCode;

    /// <summary>What it said, once it has ended.</summary>
    internal async Task<string> WordsAsync() => (await _process.WaitAsync()).Text;

    /// <summary>The calls that have returned so far.</summary>
    internal List<TracedCall> Calls() => File.ReadLines(_trace).Select(line => CallLine().Match(line))
        .Where(match => match.Success)
        .Select(match => new TracedCall(
            int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture), match.Groups[2].Value, match.Value))
        .ToList();

    /// <summary>The calls that strace has made fail so far, one on each line.</summary>
    internal string Injected() => string.Join('\n', Calls().Select(call => call.Line)
        .Where(line => line.Contains("INJECTED", StringComparison.Ordinal)));

    /// <summary>SIGTERM, as an operator would.</summary>
    internal async Task StopAsync()
    {
        string pid = (await File.ReadAllTextAsync(Path.Combine(Node, "manager.pid"))).Trim();
        await new TestCommand("kill", "-TERM", pid).RunAsync(expected: null);
        await Ended.WaitAsync(StopLimit);
    }

    public void Dispose() => _process.Dispose();

    [GeneratedRegex(@"^(\d+) +([a-z0-9]+)\(.*$")]
    private static partial Regex CallLine();
}
