using System.Diagnostics;
using System.Globalization;

namespace Ccr.TestApp.CommitWays;

/// <summary>
/// Runs a turn for each line of input, "CLIENTS SECONDS COUNT [WAY]". Each client works for that time, and for at
/// least that many transactions. The answer has the transactions, the seconds, the 99th percentile in seconds, and the
/// <see cref="Counts"/> of the process since the last answer.
/// </summary>
internal static class Turns
{
    private const int RowsOfClient = 100;

    public static async Task ServeAsync(string way, Func<string, Func<int, Task>> named)
    {
        await Console.Out.WriteLineAsync("ready");
        double[] before = Counts.Read();
        while (Console.ReadLine()?.Split(' ') is [var clients, var seconds, var count, .. var other])
        {
            Func<int, Task> transact = named(other.FirstOrDefault(way));
            long start = Stopwatch.GetTimestamp();
            List<double>[] each = await Task.WhenAll(Enumerable.Range(0, (int)Number(clients)).Select(
                client => Task.Run(() => WorkAsync(transact, client, start, Number(seconds), (int)Number(count)))));
            TimeSpan took = Stopwatch.GetElapsedTime(start);
            double[] now = Counts.Read();
            double[] times = [.. each.SelectMany(one => one).Order()];
            double[] answer =
            [
                times.Length, took.TotalSeconds, times.ElementAtOrDefault(times.Length * 99 / 100),
                .. now.Zip(before, (one, earlier) => one - earlier),
            ];
            string line = string.Join(' ', answer.Select(number => number.ToString(CultureInfo.InvariantCulture)));
            before = Counts.Read();
            await Console.Out.WriteLineAsync(line);
        }
    }

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static async Task<List<double>> WorkAsync(
        Func<int, Task> transact, int client, long start, double seconds, int count)
    {
        List<double> times = [];
        while (times.Count < count || Stopwatch.GetElapsedTime(start).TotalSeconds < seconds)
        {
            long began = Stopwatch.GetTimestamp();
            await transact((client * RowsOfClient) + (times.Count % RowsOfClient));
            times.Add(Stopwatch.GetElapsedTime(began).TotalSeconds);
        }

        return times;
    }
}
