using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Ccr.Client;

namespace Ccr.Bench.Http;

/// <summary>
/// What Ccr's listener costs an HTTP request outside any transaction and any trace. In a trace, .NET pays most of that
/// anyway. The baseline is a handler without diagnostics, because the listener cannot be removed.
/// </summary>
internal sealed class OutsideRequestBenchmark : IBenchmark
{
    private const int Turns = 101, WarmUpTurns = 50, RequestsInTurn = 200;

    public string Name => "http-outside";

    public string Group => "core";

    public string Summary => "An HTTP request outside a transaction, with and without Ccr's listener";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        OutsideRequests.Watch();
        using TcpListener server = new(IPAddress.Loopback, 0);
        server.Start();
        Uri address = new($"http://{server.LocalEndpoint}/");
        using HttpClient watched = new(new SocketsHttpHandler { UseProxy = false });
        using HttpClient plain = new(new SocketsHttpHandler { UseProxy = false, ActivityHeadersPropagator = null });
        for (int client = 0; client < 2; client++)
        {
            new Thread(() => Respond(server)) { IsBackground = true }.Start();
        }

        List<(Cost Watched, Cost Plain)> turns = [];
        for (int turn = 0; turn < WarmUpTurns + Turns; turn++)
        {
            turns.Add((await TurnAsync(watched, address, cancellation), await TurnAsync(plain, address, cancellation)));
        }

        turns.RemoveRange(0, WarmUpTurns);
        report.Add(FigureOf("time", "µs", turns.ConvertAll(one => (one.Watched.TimeUs, one.Plain.TimeUs)))
            .RatioInRow("Time of an HTTP request outside a transaction, against no Ccr"));
        report.Add(FigureOf("allocated", "bytes", turns.ConvertAll(one => (one.Watched.Bytes, one.Plain.Bytes))));
    }

    private static Figure FigureOf(string what, string unit, List<(double Watched, double Plain)> turns) => new(
        $"A POST on the loopback, outside a transaction: {what}",
        Math.Round(Median(turns.Select(one => one.Watched)), 1),
        unit,
        string.Create(
            CultureInfo.InvariantCulture, $"no listener: {Median(turns.Select(one => one.Plain)):0.0} {unit}"),
        Math.Round(Median(turns.Select(one => one.Watched / one.Plain)), 3),
        Reach: null,
        Holds: true);

    private static double Median(IEnumerable<double> values) => values.Order().ElementAt(Turns / 2);

    private static async Task<Cost> TurnAsync(HttpClient client, Uri address, CancellationToken cancellation)
    {
        (long bytes, long start) = (GC.GetTotalAllocatedBytes(precise: true), Stopwatch.GetTimestamp());
        for (int request = 0; request < RequestsInTurn; request++)
        {
            (await client.PostAsync(address, null, cancellation)).Dispose();
        }

        return new Cost(
            Stopwatch.GetElapsedTime(start).TotalMicroseconds / RequestsInTurn,
            (GC.GetTotalAllocatedBytes(precise: true) - bytes) / (double)RequestsInTurn);
    }

    /// <summary>Serves one connection without allocating. Each request arrives in one piece.</summary>
    private static void Respond(TcpListener server)
    {
        try
        {
            using Socket socket = server.AcceptSocket();
            byte[] request = new byte[1_024];
            while (socket.Receive(request) > 0)
            {
                socket.Send("HTTP/1.1 204 No Content\r\n\r\n"u8);
            }
        }
        catch (Exception e) when (e is SocketException or InvalidOperationException)
        {
            // The benchmark has ended.
        }
    }

    private readonly record struct Cost(double TimeUs, double Bytes);
}
