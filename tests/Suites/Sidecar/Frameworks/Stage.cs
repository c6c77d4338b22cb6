using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Ccr.Databases.Testing;
using Ccr.Demo;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Ccr.Sidecar.Tests.Frameworks;

[CollectionDefinition(nameof(Stage))]
public sealed class StageDefinition : ICollectionFixture<Stage>;

/// <summary>
/// A caller, an application with "orders" and "stock", and the service billing with "accounts", each with a sidecar.
/// The frameworks take the application's place in turn. A real application has <see cref="Database"/> instead.
/// </summary>
public sealed class Stage : IAsyncLifetime
{
    /// <summary>A database on the second server, which is empty when an application is prepared.</summary>
    public const string Database = "application";

    /// <summary>The first fails at every second call. The second writes its transaction's isolation level.</summary>
    private const string Functions = """
        CREATE SEQUENCE calls;
        CREATE FUNCTION conflict() RETURNS int LANGUAGE plpgsql AS $$
        BEGIN IF nextval('calls') % 2 = 1 THEN RAISE SQLSTATE '40001'; END IF; RETURN 0; END $$;
        CREATE FUNCTION write_level(text) RETURNS text LANGUAGE sql AS $$
        INSERT INTO ledger VALUES ($1 || '-' || current_setting('transaction_isolation')) RETURNING id $$
        """;

    private const string Nobody = "65534";

    private readonly WebApplication _billing = NewProgram(), _elsewhere = NewProgram();
    private SidecarProcess _billingSidecar = null!;
    private ClientFolder? _folder;
    private TestProcess? _program;
    private string? _name;
    private string[] _start = [];
    private string _earlierLog = "";

    public Servers Servers { get; } = new();

    /// <summary>Further settings of the application's sidecar.</summary>
    public string[] Settings { get; init; } = [];

    public SidecarProcess Caller { get; private set; } = null!;

    public SidecarProcess Sidecar { get; private set; } = null!;

    /// <summary>The application's own port.</summary>
    public int Port { get; } = KeptPort.Take();

    /// <summary>The requests that have reached another host: each path with the header ccr-transaction.</summary>
    public ConcurrentQueue<(string Id, string? Header)> Elsewhere { get; } = [];

    /// <summary>The application's standard error, of all its starts.</summary>
    public string Log => _earlierLog + _program?.Error;

    public ClientFolder Folder => _folder!;

    public async ValueTask InitializeAsync()
    {
        await Servers.InitializeAsync();
        await Servers.First.ExecuteAsync(Functions, "orders");
        await Servers.Second.ExecuteAsync($"CREATE DATABASE {Database}");
        _billing.MapPost("/charges/{id}", ChargeAsync);
        _billing.MapPost("/careless", () => "It has neither used nor returned its token.");
        _billing.MapGet("/away/{id}", (string id) => Results.Redirect($"{_elsewhere.Urls.First()}/billing/away/{id}"));
        _elsewhere.MapGet("/billing/away/{id}", (string id, HttpRequest request) =>
            Elsewhere.Enqueue((id, request.Headers["ccr-transaction"])));
        await Task.WhenAll(_billing.StartAsync(), _elsewhere.StartAsync());
        _billingSidecar = await SidecarProcess.StartAsync(
            "billing", Servers.Setting("accounts"), "Ccr:ServeAs=billing", $"Sidecar:Program={_billing.Urls.First()}");
        Sidecar = await SidecarProcess.StartAsync(
            "app",
            [
                Servers.Setting("orders"), Servers.Setting("stock"), Servers.Setting(Database),
                $"Ccr:Services:billing={_billingSidecar.Url}", "Ccr:ServeAs=app",
                $"Sidecar:Program=http://127.0.0.1:{Port}", .. Settings,
            ]);
        Caller = await SidecarProcess.StartAsync(
            "shop", Servers.Setting("accounts"), $"Ccr:Services:app={Sidecar.Url}");
    }

    /// <summary>Starts the application in a new folder, unless it is the one that runs.</summary>
    public async Task UseAsync(string name, Func<ClientFolder, Task<string[]>> prepare)
    {
        if (name == _name)
        {
            return;
        }

        RemoveProgram();
        await Servers.Second.ExecuteAsync("DROP SCHEMA public CASCADE; CREATE SCHEMA public", Database);
        _folder = new("tests/Suites/Sidecar/Frameworks/apps");
        _start = await prepare(_folder);
        await StartProgramAsync();
        _name = name;
    }

    /// <summary>Kills the application, if it runs, and starts it again in the same folder.</summary>
    /// <param name="withCcr">
    /// False leaves out CCR_SOCKET and CCR_CALLS, and gives the port of the second server as PGPORT.
    /// </param>
    public async Task StartProgramAsync(bool withCcr = true)
    {
        KillProgram();
        TestCommand command = await UnprivilegedAsync(_start);
        if (!withCcr)
        {
            (command.Environment["CCR_SOCKET"], command.Environment["CCR_CALLS"]) = (null, null);
            command.Environment["PGPORT"] = $"{Servers.Second.Port}";
        }

        _program = command.Start();
        await Until.TrueAsync(ListensAsync, () => $"the application listens.\n{Log}", 4 * Wait.Limit);
    }

    /// <summary>Sends SIGKILL to the application and its children.</summary>
    public void KillProgram()
    {
        _program?.Dispose();
        (_earlierLog, _program) = (Log, null);
    }

    /// <summary>A command of the application. Under root, nobody runs it, and gets the folder and the socket.</summary>
    public async Task<TestCommand> UnprivilegedAsync(params string[] words)
    {
        if (Environment.IsPrivilegedProcess)
        {
            string sockets = Path.GetDirectoryName(Sidecar.Socket)!;
            await TestProcess.RunAsync("chown", "-R", Nobody, Folder.PathOf(""), sockets);
            words = ["setpriv", $"--reuid={Nobody}", $"--regid={Nobody}", "--clear-groups", .. words];
        }

        TestCommand command = Folder.Command(Sidecar, words);
        (command.Environment["PORT"], command.Environment["HOME"]) = ($"{Port}", Folder.PathOf(""));
        command.Environment["TMPDIR"] = Folder.PathOf("");
        command.Environment["DIRECT_PORT"] = $"{Servers.First.Port}";
        return command;
    }

    /// <summary>The application starts again too, because its pool has only dead connections.</summary>
    public async Task RestartSidecarAsync()
    {
        KillProgram();
        await Sidecar.StartAgainAsync();
        await StartProgramAsync();
    }

    public async ValueTask DisposeAsync()
    {
        RemoveProgram();
        IAsyncDisposable?[] parts = [Caller, Sidecar, _billingSidecar, _billing, _elsewhere];
        foreach (IAsyncDisposable? part in parts)
        {
            await (part?.DisposeAsync() ?? default);
        }

        await Servers.DisposeAsync();
    }

    private static WebApplication NewProgram()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore();
        return builder.Build();
    }

    private async Task ChargeAsync(string id, HttpRequest request)
    {
        string? token = request.Headers["ccr-transaction"];
        await using NpgsqlConnection connection = await ProgramTransaction.OpenAsync(
            token is null ? Servers.Second.Port : _billingSidecar.PostgreSqlPort, "accounts", token ?? "ccr");
        await using NpgsqlCommand insert = new($"INSERT INTO ledger VALUES ('{id}')", connection);
        await insert.ExecuteNonQueryAsync();
    }

    private async Task<bool> ListensAsync()
    {
        if (_program!.HasExited)
        {
            throw new InvalidOperationException($"The application has ended: {await _program.WaitAsync()}");
        }

        using TcpClient probe = new();
        return await Record.ExceptionAsync(() => probe.ConnectAsync(IPAddress.Loopback, Port)) is null;
    }

    private void RemoveProgram()
    {
        KillProgram();
        _folder?.Dispose();
        (_earlierLog, _folder, _name) = ("", null, null);
    }
}
