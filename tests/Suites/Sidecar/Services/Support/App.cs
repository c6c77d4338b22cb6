using System.Collections.Concurrent;
using Ccr.Databases.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>One replica of an application. Its database has the application's name, and is "own" to Ccr.</summary>
public abstract class App(string name, PostgreSqlCluster server) : IAsyncDisposable
{
    public string Name => name;

    public PostgreSqlCluster Server => server;

    /// <summary>Where callers reach the service.</summary>
    public abstract Uri Url { get; }

    /// <summary>Handles each request.</summary>
    public Func<Work, HttpContext, Task> Handler { get; set; } = InsertAsync;

    /// <summary>The method and the path of each request that has reached the handler.</summary>
    public ConcurrentQueue<string> Requests { get; } = [];

    /// <summary>The usual handler. It inserts the request's path as a row.</summary>
    public static Task InsertAsync(Work work, HttpContext http) => work.InsertAsync(IdOf(http));

    public static string IdOf(HttpContext http) => http.Request.Path.Value![1..];

    /// <summary>Runs a transaction. It asks for a rollback if the work throws, and else for a commit.</summary>
    public abstract Task<Ending> RunAsync(Func<Work, Task> work, int retries = 3, int timeoutMs = 30_000);

    /// <summary>The committed rows in order, with spaces between them, once no branch is prepared.</summary>
    public async Task<string> RowsAsync()
    {
        await Until.TrueAsync(
            async () => await server.ScalarAsync("SELECT count(*) FROM pg_prepared_xacts") == "0", "no branch is left");
        return await server.ScalarAsync("SELECT string_agg(id, ' ' ORDER BY id) FROM ledger", name);
    }

    /// <summary>Waits until no transaction locks the counter, and returns its value.</summary>
    public Task<string> CounterAsync() =>
        server.ScalarAsync("SET lock_timeout = '20s'; SELECT n FROM counter FOR UPDATE", name);

    public abstract ValueTask DisposeAsync();

    protected static WebApplicationBuilder NewWebBuilder(params string[] settings)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
            ["--urls=http://127.0.0.1:0", .. settings.Select(setting => $"--{setting}")]);
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Limits.MaxRequestBodySize = null);
        return builder;
    }

    protected Task HandleAsync(Work work, HttpContext http)
    {
        Requests.Enqueue($"{http.Request.Method} {http.Request.Path}");
        return Handler(work, http);
    }
}

/// <summary>How a transaction has ended.</summary>
/// <param name="State">"committed", "failed" or "unknown".</param>
/// <param name="Attempts">How often the work has run.</param>
/// <param name="Error">Ccr's reason.</param>
/// <param name="Thrown">What the work threw in its last run.</param>
public sealed record Ending(string State, int Attempts, string Error, Exception? Thrown)
{
    public void AssertCommitted(int attempts = 1) =>
        Assert.True((State, Attempts) == ("committed", attempts), ToString());

    /// <summary>A failed assertion in the work also rolls back, and must not pass for the expected failure.</summary>
    public void AssertFailed(string words = "", int attempts = 1, string state = "failed") => Assert.True(
        (State, Attempts) == (state, attempts) && Error.Contains(words, StringComparison.Ordinal)
            && Thrown is not (Xunit.Sdk.XunitException or TimeoutException),
        ToString());
}
