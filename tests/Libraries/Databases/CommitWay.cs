using System.Globalization;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Databases.Testing;

/// <summary>The result of one turn of a <see cref="CommitWay"/>.</summary>
/// <param name="Count">The transactions.</param>
/// <param name="Seconds">The turn's length.</param>
/// <param name="P99Seconds">The 99th percentile of their times.</param>
/// <param name="Bytes">What its processes have allocated.</param>
/// <param name="WorkItems">What their thread pools have run.</param>
/// <param name="Messages">What they have sent to each other, beside HTTP.</param>
/// <param name="JitSeconds">The time that their JIT compilers have worked.</param>
public sealed record CommitTurn(
    double Count, double Seconds, double P99Seconds, double Bytes, double WorkItems, double Messages,
    double JitSeconds);

/// <summary>The program commit-ways of tests/Programs/TestApp, and the service that it calls, if any.</summary>
public sealed class CommitWay : IAsyncDisposable
{
    private readonly Stack<TestProcess> _processes = [];

    private CommitWay()
    {
    }

    /// <summary>The assembly and the verb of the program, as this checkout builds it.</summary>
    public static string[] Current => [ThisBuild.OutputOf("Ccr.TestApp", "Ccr.TestApp.dll"), "commit-ways"];

    /// <summary>Returns when it is ready. The databases need the table account.</summary>
    public static async Task<CommitWay> StartAsync(
        string way, string orders, string stock, string[]? program = null, bool isMariaDb = false)
    {
        CommitWay started = new();
        string last = isMariaDb ? "mariadb" : $"http://127.0.0.1:{KeptPort.Take()}/";
        foreach (string part in new[] { way.Replace("call", "service", StringComparison.Ordinal), way }.Distinct())
        {
            TestCommand command = new(["dotnet", .. program ?? Current, part, orders, stock, last]);
            started._processes.Push((command with { Pipes = Pipes.All }).Start());
            await started._processes.Peek().ExpectLineAsync("ready", TimeSpan.FromMinutes(2));
        }

        return started;
    }

    /// <summary>Each client works for this time, and for at least this many transactions.</summary>
    public async Task<CommitTurn> TurnAsync(int clients, double seconds, int count = 0, string? way = null)
    {
        const string Nothing = "0 0 0";
        await Task.WhenAll(_processes.Select(one => AskAsync(one, Nothing)));
        CommitTurn turn = await AskAsync(
            _processes.Peek(), string.Create(CultureInfo.InvariantCulture, $"{clients} {seconds} {count} {way}"));
        if (_processes.Count == 1)
        {
            return turn;
        }

        CommitTurn service = await AskAsync(_processes.Last(), Nothing);
        return new CommitTurn(
            turn.Count, turn.Seconds, turn.P99Seconds, turn.Bytes + service.Bytes, turn.WorkItems + service.WorkItems,
            turn.Messages + service.Messages, turn.JitSeconds + service.JitSeconds);
    }

    /// <summary>Stops the caller, and then the service.</summary>
    public async ValueTask DisposeAsync()
    {
        while (_processes.TryPop(out TestProcess? process))
        {
            using (process)
            {
                process.Input.Close();
                await process.ExitCodeAsync(TimeSpan.FromMinutes(2));
            }
        }
    }

    private static async Task<CommitTurn> AskAsync(TestProcess process, string line)
    {
        await process.Input.WriteLineAsync(line.TrimEnd());
        double[] numbers = [.. (await process.ExpectLineAsync(limit: TimeSpan.FromMinutes(5))).Split(' ')
            .Select(number => double.Parse(number, CultureInfo.InvariantCulture))];
        return new CommitTurn(numbers[0], numbers[1], numbers[2], numbers[3], numbers[5], numbers[6], numbers[7]);
    }
}
