using System.Diagnostics;
using System.Globalization;

namespace Ccr.Demo;

/// <summary>Load from outside (samples/shop/customers.py), and its ledger of acknowledged orders.</summary>
internal sealed class Customers : IDisposable
{
    private readonly Process _process;
    private readonly Thread _reading;
    private readonly Lock _lock = new();
    private readonly List<Answer> _answers = [];
    private readonly List<string> _unknown = [];
    private readonly List<(string Order, string Number)> _kept = [];

    /// <param name="through">Words before the command, which bring it to where it calls from.</param>
    /// <param name="host">The shop's.</param>
    /// <param name="port">The shop's.</param>
    /// <param name="count">So many order at a time.</param>
    /// <param name="probeSeconds">Between two keep-alive probes; 0: who waits sends nothing.</param>
    /// <param name="script">Another client that prints the same ledger, with its first arguments.</param>
    internal Customers(
        string[] through, string host, int port, int count, int probeSeconds = 0, string[]? script = null)
    {
        script ??= [InShop("customers.py")];
        _process = Shell.Start(
            [.. through, "/usr/bin/python3", .. script, host, $"{port}", $"{count}", $"{probeSeconds}"]);
        _reading = new Thread(Read) { IsBackground = true }; // it notes times, and must not wait for the pool
        _reading.Start();
    }

    /// <summary>Orders that were acknowledged.</summary>
    internal int Answered => Locked(() => _answers.Count);

    /// <summary>For each order whose connection broke, the name of the error.</summary>
    internal string[] Unknown => Locked(_unknown.ToArray);

    /// <summary>How long half of the answers took at most.</summary>
    internal double MedianMs => Locked(() => _answers.Select(one => one.Ms).Order().ElementAt(_answers.Count / 2));

    /// <summary>A file of samples/shop, which is built into the folder of this program.</summary>
    internal static string InShop(string name) => Path.Combine(AppContext.BaseDirectory, "shop", name);

    /// <summary>The longest time without an answer that has ended since a moment, and when it ended.</summary>
    internal (TimeSpan Length, long EndedAt) PauseSince(long timestamp) => Locked(() => _answers.Zip(_answers.Skip(1))
        .Where(pair => pair.Second.At > timestamp)
        .Select(pair => (Stopwatch.GetElapsedTime(pair.First.At, pair.Second.At), pair.Second.At)).Max());

    /// <summary>Stops ordering, asks the shop what it has, and holds that against the ledger.</summary>
    /// <returns>What is not as it should be, in words.</returns>
    internal async Task<List<string>> SettleAsync(CancellationToken cancellation)
    {
        _process.StandardInput.Close();
        await _process.WaitForExitAsync(cancellation).ConfigureAwait(false);
        _reading.Join();
        if (_process.ExitCode != 0)
        {
            return [await _process.StandardError.ReadToEndAsync(cancellation).ConfigureAwait(false)];
        }

        ILookup<string, string> kept = _kept.ToLookup(row => row.Order, row => row.Number);
        return
        [
            .. _answers.Where(one => !kept[one.Order].Contains(one.Number)).Select(one =>
                $"order {one.Order} was acknowledged as number {one.Number}, and that is undone"),
            .. kept.Where(order => order.Count() > 1).Select(order => $"order {order.Key} is there more than once"),
        ];
    }

    public void Dispose()
    {
        _process.Kill();
        _reading.Join();
        _process.Dispose();
    }

    private void Read()
    {
        while (_process.StandardOutput.ReadLine() is { } line)
        {
            lock (_lock)
            {
                switch (line.Split(' '))
                {
                    case ["answered", var order, var number, var ms]:
                        _answers.Add(new Answer(
                            order, number, double.Parse(ms, CultureInfo.InvariantCulture), Stopwatch.GetTimestamp()));
                        break;
                    case ["unknown", _, var why]:
                        _unknown.Add(why);
                        break;
                    case ["kept", var order, var number]:
                        _kept.Add((order, number));
                        break;
                }
            }
        }
    }

    private T Locked<T>(Func<T> read)
    {
        lock (_lock)
        {
            return read();
        }
    }

    private sealed record Answer(string Order, string Number, double Ms, long At);
}
