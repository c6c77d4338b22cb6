using System.Globalization;
using System.Net;
using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Grpc;
using Ccr.Messaging;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Ccr.Http.Tests;

/// <summary>
/// The application "middle" runs work in each kind of transaction. It serves the shop over HTTP and gRPC, and calls
/// the depot.
/// </summary>
public abstract class JoiningTest(World world, ITestOutputHelper output)
    : ReplicaServiceTest(world, output), IAsyncLifetime
{
    protected const string RepeatableHost = "search.test";

    private static readonly CcrRunOptions Once = new() { RetriesMax = 0 };

    private readonly PostgreSqlCluster _server = world.Cluster;
    private readonly HeldSender _sender = new();
    private Func<Task> _handler = null!;
    private WebApplication _middle = null!, _shop = null!;
    private GrpcChannel _channel = null!;

    /// <summary>Runs the work in a transaction. The root then calls <paramref name="end"/>, and commits.</summary>
    protected delegate Task Place(Func<Task> work, Action end);

    protected string Middle { get; private set; } = "";

    /// <summary>Runs around each endpoint of "middle".</summary>
    protected Func<Func<Task>, HttpContext, Task> Middleware { get; set; } = (next, _) => next();

    protected CcrRuntime Ccr => CcrOf(_middle);

    protected CcrRuntime Caller => CcrOf(_shop);

    private protected Ways Ways { get; private set; } = null!;

    protected OrderedDictionary<string, Place> Places => new()
    {
        ["RunAsync"] = (work, end) => Ccr.RunAsync(_ => ThenAsync(work, end), Once),
        ["scope"] = (work, end) => Ways.InScopeAsync(TransactionScopeOption.Required, () => ThenAsync(work, end)),
        ["entered"] = EnteredAsync,
        ["message"] = ConsumeAsync,
        ["HTTP"] = (work, end) => CalledAsync(PostAsync, work, end),
        ["HTTP+Run"] = (work, end) => CalledAsync(PostAsync, () => Ccr.RunAsync(_ => work()), end),
        ["gRPC"] = (work, end) => CalledAsync(CallAsync, work, end),
        ["gRPC+Run"] = (work, end) => CalledAsync(CallAsync, () => Ccr.RunAsync(_ => work()), end),
    };

    async ValueTask IAsyncLifetime.InitializeAsync()
    {
        await InitializeAsync();
        WebApplication depot = await StartServiceAsync(map: app =>
            app.MapPost("/run/{row:int}", (int row, CcrRuntime ccr) => ccr.RunAsync(_ => InsertAsync(ccr, row))));
        Middle = await NewDatabaseAsync();
        _middle = await StartAsync(
            [.. SettingsOf("middle", Middle), "--Ccr:ServeAs=middle", $"--Ccr:Services:depot={depot.Urls.First()}"],
            AddEndpoints,
            app =>
            {
                app.Use((http, next) => Middleware(() => next(http), http));
                app.MapGrpcService<GrpcService>();
                app.MapPost("/work", HandleAsync);
            });
        _shop = await StartAsync(
            [.. SettingsOf("shop", Shop), $"--Ccr:Services:middle={_middle.Urls.First()}"], null, null);
        _channel = GrpcChannel.ForAddress(_middle.Urls.Last());
        string database = $"{_server.ConnectionString(Middle)};Enlist=true";
        Ways = new Ways(Ccr, Keep(NpgsqlDataSource.Create(database)), database, async row =>
            (await ClientOf(_middle).PostAsync(new Uri($"{depot.Urls.First()}/run/{row}"), null))
            .EnsureSuccessStatusCode());
    }

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        _sender.Release.SetResult();
        _channel.Dispose();
        Ways.Dispose();
        await DisposeAsync();
    }

    /// <summary>Sends a request whose handler does this work.</summary>
    protected async Task PostAsync(Func<Task> handler)
    {
        _handler = handler;
        (await ClientOf(_shop).PostAsync(new Uri($"{_middle.Urls.First()}/work"), null)).EnsureSuccessStatusCode();
    }

    /// <summary>Runs one way in one place. Returns the error, and how often the row has taken effect.</summary>
    protected async Task<(Exception? Error, int Rows)> TryAsync(string way, string place, bool commits)
    {
        int row = NewRow();
        Exception? error = await Record.ExceptionAsync(() => Places[place](
            () => Ways.All[way](row), () => _ = commits ? 0 : throw new FormatException("The root fails.")));
        await Ways.EndWorkAsync();
        await Ways.EndTransactionAsync(error is null);
        string rows = await AskAsync(
            Middle,
            $"SELECT (SELECT count(*) FROM t WHERE id = {row})"
            + (way == "the outbox" ? $" + (SELECT count(*) FROM ccr.outbox WHERE id = '{row}')" : ""));
        return (error, int.Parse(rows, CultureInfo.InvariantCulture)
            + (way.Contains("service", StringComparison.Ordinal) ? await CountAsync(Depot, row) : 0));
    }

    private static async Task ThenAsync(Func<Task> work, Action end)
    {
        await work();
        end();
    }

    private void AddEndpoints(WebApplicationBuilder builder)
    {
        GrpcService words = new() { Work = (_, _) => HandleAsync() };
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(IPAddress.Loopback, 0, one => one.Protocols = HttpProtocols.Http1);
            kestrel.Listen(IPAddress.Loopback, 0, one => one.Protocols = HttpProtocols.Http2);
        });
        builder.Services.AddSingleton(words).AddSingleton<IServiceMethodProvider<GrpcService>>(words);
        builder.Services.AddGrpc().AddCcrInterceptor();
        builder.Services.AddCcr(ccr => ccr.AddInbox("own").AddOutbox("own", _sender)
            .AllowRepeatedRequests(RepeatableHost).AllowRepeatedRequests("pay.test/rates"));
    }

    /// <summary>A late task of a handler outlives its RunAsync, but not its request.</summary>
    private async Task<string> HandleAsync()
    {
        await _handler();
        await Ways.EndWorkAsync();
        return "done";
    }

    protected async Task CallAsync(Func<Task> handler)
    {
        _handler = handler;
        await _channel.Intercept(new CcrClientInterceptor("middle")).CallAsync(MethodType.Unary, "work");
    }

    private Task CalledAsync(Func<Func<Task>, Task> send, Func<Task> handler, Action end) =>
        Caller.RunAsync(_ => ThenAsync(() => send(handler), end), Once);

    private async Task EnteredAsync(Func<Task> work, Action end)
    {
        await using AtomicAction action = await Ccr.BeginAsync();
        using (CcrAmbient.Enter(action))
        {
            await ThenAsync(work, end);
        }

        await action.CommitAsync();
    }

    /// <summary>The RabbitMQ consumer runs each handler through this class.</summary>
    private async Task ConsumeAsync(Func<Task> work, Action end)
    {
        if (await new InboxRun(Ccr, "queue", Once).RunAsync($"{NewRow()}", _ => ThenAsync(work, end), null, default)
            is { Error: { } error })
        {
            throw error;
        }
    }

    /// <summary>Committed messages stay in the outbox, where a test can count them.</summary>
    private sealed class HeldSender : IMessageSender
    {
        public TaskCompletionSource Release { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
            IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
        {
            await Release.Task.WaitAsync(cancellationToken);
            return [];
        }
    }
}
