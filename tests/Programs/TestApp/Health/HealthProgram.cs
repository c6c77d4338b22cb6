using System.Data.Common;
using System.Diagnostics.Metrics;
using System.Text;
using System.Transactions;
using Ccr.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.TestApp.Health;

/// <summary>
/// A web application with AddCcr that shows its health check, its metrics and its console. Its arguments are its
/// configuration. It also stops when its standard input ends.
/// </summary>
internal static class HealthProgram
{
    private static readonly TaskCompletionSource Holding = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private static readonly TaskCompletionSource Released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public static async Task RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
        [
            .. args, "environment=Development", "hostBuilder:reloadConfigOnChange=false",
            "Logging:LogLevel:Microsoft=None",
        ]);
        builder.Services.AddCcr();
        WebApplication app = builder.Build();
        app.MapCcrConsole();
        app.MapGet("/health", async (HealthCheckService checks) =>
        {
            HealthReportEntry entry = (await checks.CheckHealthAsync()).Entries["ccr"];
            return string.Join(' ', [$"{entry.Status}", .. entry.Data.Keys]);
        });
        app.MapGet("/metrics", Metrics);
        app.MapGet("/write", WriteAsync);
        app.MapGet("/holding", () => Holding.Task);
        app.MapGet("/release", Released.SetResult);
        await app.StartAsync();
        Console.WriteLine($"ready {app.Urls.First()} {app.Services.GetRequiredService<CcrRuntime>().NodeFolder}");
        _ = Task.Run(async () =>
        {
            await Console.In.ReadToEndAsync();
            app.Lifetime.StopApplication();
        });
        await app.WaitForShutdownAsync();
    }

    /// <summary>The gauge of problems, as a Prometheus exporter would print it.</summary>
    private static string Metrics()
    {
        StringBuilder text = new();
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "ccr.problems")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) => text.Append("ccr_problems{ccr_kind=\"")
            .Append(tags.ToArray().Single(tag => tag.Key == "ccr.kind").Value)
            .Append("\"} ").Append(value).Append('\n'));
        listener.Start();
        listener.RecordObservableInstruments();
        return text.ToString();
    }

    /// <summary>Inserts a row into orders and stock. With "hold" it waits for /release before the commit.</summary>
    private static async Task<string> WriteAsync(CcrRuntime ccr, int row, bool hold = false)
    {
        try
        {
            using TransactionScope scope = new(
                TransactionScopeOption.Required, TimeSpan.FromMinutes(5), TransactionScopeAsyncFlowOption.Enabled);
            foreach (string database in (string[])["orders", "stock"])
            {
                await using DbCommand insert = (await ccr.OpenAsync(database)).CreateCommand();
                insert.CommandText = $"INSERT INTO t VALUES ({row})";
                await insert.ExecuteNonQueryAsync();
            }

            if (hold && Holding.TrySetResult())
            {
                await Released.Task;
            }

            scope.Complete();
            return "committed";
        }
        catch (Exception e)
        {
            return e is CcrException { IsTransient: true } ? $"transient: {e.Message}" : $"failed: {e}";
        }
    }
}
