using System.Transactions;
using Ccr.Client;
using Dapper;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Http.Tests;

/// <summary>A request in a transaction gets no cached response, and its own response is not cached.</summary>
[Trait("Category", "Integration")]
public sealed class CacheTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private static readonly string[] Routes = ["default", "named", "forced", "attribute", "base", "response"];

    private readonly (string Name, TestNode Caller, TestNode Service) _nodes =
        (world.NewName("osaka"), world.Tokyo, world.Osaka);

    [Fact]
    public async Task The_caches_of_ASP_NET_Core_are_bypassed()
    {
        WebApplication service = await StartServiceAsync(add: AddCaches, map: MapCached);
        WebApplication caller = await StartCallerAsync(new Uri(service.Urls.First()));
        foreach (string route in Routes)
        {
            int row = NewRow();
            Uri count = new($"{service.Urls.First()}/{route}/{row}");
            for (int round = 0; round < 2; round++) // with an empty cache, and with a filled one
            {
                using (new TransactionScope(TransactionScopeAsyncFlowOption.Enabled))
                {
                    await InsertAsync(CcrOf(caller), row);
                    foreach (int rows in (int[])[1, 2])
                    {
                        await AddAsync(caller, new Uri(service.Urls.First()), row);
                        Assert.Equal((route, $"{rows}"), (route, await ClientOf(caller).GetStringAsync(count)));
                    }
                }

                Assert.Equal((route, "0"), (route, await ClientOf(caller).GetStringAsync(count)));
            }

            await CcrOf(service).RunAsync(_ => InsertAsync(CcrOf(service), row));
            Assert.Equal((route, "0"), (route, await ClientOf(caller).GetStringAsync(count))); // the cache works
        }
    }

    [Fact]
    public async Task Caches_in_front_of_UseCcrActions_are_bypassed()
    {
        (string name, int executions) = (_nodes.Name, 0);
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.Services.AddCcrService(
            options => (options.Name, options.NodeData) = (name, _nodes.Service.Layout.Root));
        AddCaches(builder);
        WebApplication app = Keep(builder.Build());
        app.UseResponseCaching().UseOutputCache().UseCcrActions();
        app.MapGet("/", (HttpResponse response) =>
        {
            response.Headers.CacheControl = "public, max-age=600";
            return $"{++executions}";
        }).CacheOutput(new ForcedPolicy());
        await app.StartAsync();
        await _nodes.Caller.FindsAsync(name);
        using HttpClient client = new(new CcrActionHandler(name) { InnerHandler = new WithoutCacheControl() });
        Uri address = new(app.Urls.Single());

        string[] bodies = [await InsideAsync(), await OutsideAsync(), await InsideAsync(), await OutsideAsync()];

        Assert.Equal(["1", "2", "3", "2"], bodies);

        Task<string> OutsideAsync() => client.GetStringAsync(address);

        async Task<string> InsideAsync()
        {
            await using AtomicAction action = await _nodes.Caller.Client.OpenAsync();
            using IDisposable entered = CcrAmbient.Enter(action);
            return await client.GetStringAsync(address);
        }
    }

    [Fact]
    public async Task The_headers_forbid_a_proxy_to_use_its_cache()
    {
        WebApplication service = await StartServiceAsync(map: app => app.MapGet("/", (HttpResponse response) =>
        {
            response.Headers.CacheControl = response.Headers["CDN-Cache-Control"] = "public, max-age=60";
            response.Headers["Surrogate-Control"] = "max-age=60";
        }));
        Uri address = new(service.Urls.First());
        WebApplication caller = await StartCallerAsync(address);

        using HttpResponseMessage outside = await ClientOf(caller).GetAsync(address);
        using HttpResponseMessage inside =
            await CcrOf(caller).RunAsync(cancel => ClientOf(caller).GetAsync(address, cancel));

        Assert.Equal((null, "public, max-age=60", 3), HeadersOf(outside));
        Assert.Equal(("no-store, no-cache", "no-store", 1), HeadersOf(inside));

        static (string?, string, int) HeadersOf(HttpResponseMessage response) => (
            response.RequestMessage!.Headers.CacheControl?.ToString(), $"{response.Headers.CacheControl}",
            response.Headers.Count(one => one.Key.EndsWith("-Control", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task An_idempotency_key_in_the_inbox_is_rolled_back_with_its_work()
    {
        WebApplication service = await StartServiceAsync(
            add: builder => builder.Services.AddCcr(ccr => ccr.AddInbox("own")),
            map: app => app.MapPost("/{key}", (string key, CcrRuntime ccr) => ccr.RunAsync(async cancel =>
            {
                if (await ccr.Inbox.TryAddAsync("charges", key, cancel))
                {
                    await InsertAsync(ccr, 1);
                }
            })));
        Uri address = new(service.Urls.First());
        WebApplication caller = await StartCallerAsync(address);

        await Assert.ThrowsAsync<FormatException>(() => ChargeAsync(() => throw new FormatException()));
        await ExpectAsync(1, 0, 0);
        await ChargeAsync(() => { });
        await ChargeAsync(() => { });
        await ExpectAsync(1, 0, 1);

        Task ChargeAsync(Action end) => CcrOf(caller).RunAsync(async cancel =>
        {
            (await ClientOf(caller).PostAsync(new Uri(address, "order-1"), null, cancel)).EnsureSuccessStatusCode();
            end();
        });
    }

    private static void AddCaches(WebApplicationBuilder builder) => builder.Services.AddResponseCaching()
        .AddOutputCache(cache =>
        {
            cache.AddPolicy("named", policy => policy.SetVaryByQuery("page").Cache());
            cache.AddBasePolicy(policy => policy.With(one => one.HttpContext.Request.Path.StartsWithSegments("/base")));
        });

    private static void MapCached(WebApplication app)
    {
        app.UseOutputCache().UseWhen(
            http => http.Request.Path.StartsWithSegments("/response"), inner => inner.UseResponseCaching());
        Map("default").CacheOutput();
        Map("named").CacheOutput("named");
        Map("forced").CacheOutput(new ForcedPolicy());
        Map("attribute").WithMetadata(new OutputCacheAttribute());
        Map("base");
        Map("response");

        RouteHandlerBuilder Map(string route) =>
            app.MapGet($"/{route}/{{row}}", (int row, HttpResponse response, CcrRuntime ccr) =>
            {
                response.Headers.CacheControl = "public, max-age=600";
                return ccr.RunAsync(async cancel => await (await ccr.OpenAsync("own", cancel))
                    .ExecuteScalarAsync<string>("SELECT count(*)::text FROM t WHERE id = @row", new { row }));
            });
    }

    /// <summary>Sends requests as a caller of release 0.5.0 does.</summary>
    private sealed class WithoutCacheControl() : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.CacheControl = null;
            return base.SendAsync(request, cancellationToken);
        }
    }

    /// <summary>Overrules all earlier policies, at each step.</summary>
    private sealed class ForcedPolicy : IOutputCachePolicy
    {
        public ValueTask CacheRequestAsync(OutputCacheContext context, CancellationToken cancellation)
        {
            context.EnableOutputCaching = context.AllowLocking = true;
            context.AllowCacheLookup = context.AllowCacheStorage = true;
            return default;
        }

        public ValueTask ServeFromCacheAsync(OutputCacheContext context, CancellationToken cancellation) =>
            CacheRequestAsync(context, cancellation);

        public ValueTask ServeResponseAsync(OutputCacheContext context, CancellationToken cancellation) =>
            CacheRequestAsync(context, cancellation);
    }
}
