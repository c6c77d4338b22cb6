using System.ComponentModel;
using System.Diagnostics;
using Ccr.Client;
using Ccr.Resources.Files;

namespace Ccr.Demo;

/// <summary>
/// Transfers until Ctrl-C, seen from the console of the second node. The first node's manager is killed again and again
/// after a commit decision, and stays down long enough for the console to report the transaction in doubt.
/// </summary>
internal sealed class ConsoleDemo(NodeProcess first, NodeProcess second, Bank bank)
{
    private const int AtATime = 4;
    private const string Failpoint = "after-force:log-commit@600";

    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(30), Pause = TimeSpan.FromMilliseconds(100);

    private int _next;

    public async Task RunAsync(CancellationToken cancellation)
    {
        first.FirstFailpoint = Failpoint;
        second.Http = $"127.0.0.1:{KeptPort.Take()}";
        await Task.WhenAll(first.StartAsync(cancellation), second.StartAsync(cancellation));
        Console.WriteLine($"The console of {second.Name} is at http://{second.Http}/ until Ctrl-C.");
        OpenBrowser($"http://{second.Http}/");

        await using CcrClient client = await CcrClient.ConnectAsync(
            first.Layout.ManagerSocket, new CcrClientOptions { Program = "demo" }, cancellation);
        await using CcrFiles files = new();
        TransferRunner runner = new(client, files, bank, new Tally(0), new Gate(0, 0));
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task[] loops =
            [RestartAsync(stop.Token), .. Enumerable.Range(0, AtATime).Select(_ => TransferAsync(runner, stop.Token))];
        Task ended = await Task.WhenAny(loops);
        await stop.CancelAsync();
        await Task.WhenAll(loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (cancellation.IsCancellationRequested ? Task.CompletedTask : ended);
    }

    private static void OpenBrowser(string url)
    {
        bool hasDesktop = !OperatingSystem.IsLinux() || Environment.GetEnvironmentVariable("DISPLAY") is [_, ..]
            || Environment.GetEnvironmentVariable("WAYLAND_DISPLAY") is [_, ..];
        try
        {
            if (hasDesktop && !Console.IsOutputRedirected)
            {
                Process.Start(new ProcessStartInfo(url) { UseShellExecute = true })?.Dispose();
            }
        }
        catch (Win32Exception)
        {
            Console.WriteLine("Open that address in a browser.");
        }
    }

    private async Task TransferAsync(TransferRunner runner, CancellationToken cancellation)
    {
        while (true)
        {
            // Every other round moves the money back, so that the accounts do not run empty.
            (int round, int index) = Math.DivRem(Interlocked.Increment(ref _next), bank.Transfers.Count);
            Transfer transfer = bank.Transfers[index];
            await runner.TransferAsync(
                round % 2 == 0 ? transfer : transfer with { From = transfer.To, To = transfer.From }, cancellation);
            await Task.Delay(Pause * 2 * Random.Shared.NextDouble(), cancellation);
        }
    }

    private async Task RestartAsync(CancellationToken cancellation)
    {
        while (true)
        {
            await first.Manager.Exited.WaitAsync(cancellation);
            if (!first.Manager.WasKilled)
            {
                throw new DemoFailedException($"The manager of {first.Name} ended:\n{first.LastWords("manager")}");
            }

            Console.WriteLine($"{first.Name} was killed during a commit. It stays down for {Outage.TotalSeconds} s.");
            await Task.Delay(Outage, cancellation);
            await first.RestartManagerAsync(Failpoint, cancellation);
            Console.WriteLine($"{first.Name} is back, and recovers what {second.Name} has in doubt.");
        }
    }
}
