using System.Collections.Concurrent;
using Ccr.Databases.Testing;
using Microsoft.AspNetCore.Builder;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>A sidecar, and a program in this process that uses nothing of Ccr.</summary>
public sealed class SidecarApp(string name, PostgreSqlCluster server) : App(name, server)
{
    private readonly WebApplication _program = NewWebBuilder().Build();

    /// <summary>A client that passes on what it is given.</summary>
    public static HttpClient Http { get; } =
        new(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false, UseProxy = false });

    public static UriCreationOptions Verbatim => new() { DangerousDisablePathAndQueryCanonicalization = true };

    public SidecarProcess Sidecar { get; private set; } = null!;

    public override Uri Url => new(Sidecar.Url);

    /// <summary>Every token that the program has got.</summary>
    public ConcurrentQueue<string> Tokens { get; } = [];

    public async Task StartAsync(string[] settings)
    {
        if (settings.Contains($"Ccr:ServeAs={Name}") || settings.Contains("Sidecar:Messages=own"))
        {
            _program.Run(http => HandleAsync(WorkOf(http.Request.Headers[Work.Header]), http));
            await _program.StartAsync();
            settings = [$"Sidecar:Program={_program.Urls.First()}", .. settings];
        }

        Sidecar = await SidecarProcess.StartAsync(
            Name, [$"Ccr:Databases:own:Connection={Server.TcpConnectionString(Name)}", .. settings]);
    }

    public override async Task<Ending> RunAsync(Func<Work, Task> work, int retries = 3, int timeoutMs = 30_000)
    {
        using ProgramTransaction transaction =
            await ProgramTransaction.BeginAsync(Sidecar, $$"""{"retries":{{retries}},"timeoutMs":{{timeoutMs}}}""");
        Exception? thrown = null;
        int attempts = 0;
        for (; transaction.Reply.Token is { } token; attempts++)
        {
            thrown = await Record.ExceptionAsync(() => work(WorkOf(token)));
            await transaction.SendAsync(thrown is null ? "commit" : "rollback");
        }

        return new Ending(transaction.Reply.State, attempts, transaction.Reply.Error ?? "", thrown);
    }

    public Work WorkOf(string? token, string database = "own")
    {
        if (token is not null)
        {
            Tokens.Enqueue(token);
        }

        return new Work(
            async () => await ProgramTransaction.OpenAsync(Sidecar.PostgreSqlPort, database, token ?? "nobody"),
            Http,
            target => new Uri($"http://127.0.0.1:{Sidecar.CallsPort}/{target}", Verbatim),
            token);
    }

    /// <summary>Closes the program's port. The sidecar goes on.</summary>
    public Task StopProgramAsync() => _program.StopAsync();

    public override async ValueTask DisposeAsync()
    {
        await (Sidecar?.DisposeAsync() ?? default);
        await _program.DisposeAsync();
    }
}
