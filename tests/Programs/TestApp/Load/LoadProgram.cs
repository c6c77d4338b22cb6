using System.Diagnostics.Metrics;

namespace Ccr.TestApp.Load;

/// <summary>
/// An ASP.NET Core application with default settings, for the load tests and the load benchmark. Its arguments are its
/// configuration. It prints its address when it is ready. Do not tune it: it stands for what users deploy.
/// </summary>
internal static class LoadProgram
{
    public static async Task RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Logging.SetMinimumLevel(LogLevel.Warning)
            .AddConsole(log => log.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddSingleton<Transfers>();
        if (builder.Configuration.GetSection("Ccr").Exists())
        {
            builder.Services.AddCcr();
        }

        bool isWatched = builder.Configuration.GetValue<bool>("Watched");
        await using WebApplication app = builder.Build();

        // It receives every measurement, as an exporter does.
        using MeterListener meters = new();
        if (isWatched)
        {
            meters.InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == "Ccr")
                {
                    listener.EnableMeasurementEvents(instrument);
                }
            };
            meters.Start();
            app.MapGet("/metrics", meters.RecordObservableInstruments);
            app.MapHealthChecks("/health");
            app.MapCcrConsole();
        }

        MapTransfers(app);
        app.MapGet("/threads", (int? min, int? max) =>
        {
            if (min is not null)
            {
                ThreadPool.SetMinThreads(min.Value, 1); // a test of the application's own settings
            }

            if (max is not null)
            {
                ThreadPool.SetMaxThreads(max.Value, 1);
            }

            ThreadPool.GetMinThreads(out int minimum, out _);
            ThreadPool.GetMaxThreads(out int maximum, out _);
            return $"{minimum} {maximum}";
        });

        await app.StartAsync();
        Console.WriteLine(app.Urls.First());
        await app.WaitForShutdownAsync();
    }

    private static void MapTransfers(WebApplication app)
    {
        // Returns how many transactions have failed with the error of their statement.
        app.MapGet("/fail", async (int count, Transfers transfers) =>
        {
            int failed = 0;
            await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (row, _) =>
            {
                string error = await ErrorOfAsync(() => transfers.RunAsync("fail", row));
                Interlocked.Add(ref failed, error.Contains("22P02", StringComparison.Ordinal) ? 1 : 0);
            });
            return failed;
        });

        int requests = 0;
        app.MapGet("/transfer/{style}", (string style, Transfers transfers) =>
            transfers.RunAsync(style, 1 + (Interlocked.Increment(ref requests) % Transfers.Rows)));

        // Queues all transfers in the thread pool at once. Returns the distinct errors.
        app.MapGet("/burst/{style}", async (string style, int count, int rows, Transfers transfers) => string.Join(
            '\n', (await Task.WhenAll(Enumerable.Range(0, count).Select(n => Task.Factory.StartNew(
                () => ErrorOfAsync(() => transfers.RunAsync(style, 1 + (n % rows))), CancellationToken.None,
                TaskCreationOptions.PreferFairness, TaskScheduler.Default).Unwrap()))).Distinct()));

        // Locks a row in one database, and then in the other when /continue is called.
        TaskCompletionSource locked = new(), continued = new();
        app.MapGet("/locked", () => locked.Task);
        app.MapGet("/continue", () => continued.SetResult());
        app.MapGet("/lock/{first}/{second}", (string first, string second, Transfers transfers) =>
            ErrorOfAsync(() => transfers.LockAsync(first, second, () =>
            {
                locked.SetResult();
                return continued.Task;
            })));
    }

    private static async Task<string> ErrorOfAsync(Func<Task> work)
    {
        try
        {
            await work();
            return "";
        }
        catch (Exception e)
        {
            return $"{e.GetType().Name}: {e.GetBaseException().Message}";
        }
    }
}
