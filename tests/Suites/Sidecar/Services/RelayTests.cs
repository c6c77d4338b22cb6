using System.IO.Pipelines;
using System.Net;
using System.Net.Http.Headers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>What the sidecars pass on, what they remove, and what they reject.</summary>
[Trait("Category", "Integration")]
public sealed class RelayTests(Chain chain, ITestOutputHelper output) : ChainTest(chain, output)
{
    private const int BodyBytesMax = SidecarLimits.BodyBytes;

    private readonly TaskCompletionSource _read = new(), _answered = new();

    /// <summary>A client of the service that has no transaction.</summary>
    private Work Outside => Billing.WorkOf(null) with
    {
        AddressOf = target => new Uri($"{Billing.Url}{target["billing/".Length..]}", SidecarApp.Verbatim),
    };

    [Theory]
    [InlineData(true, "/a%2Fb/c%20d/100%2525/%C3%A4?q=%26+x&q=%41")]
    [InlineData(false, "/a%2Fb/c%20d/100%2525/%C3%A4?q=%26+x&q=%41")]
    [InlineData(true, "/.well-known/100%2525")]
    [InlineData(true, "//twice/")]
    [InlineData(true, "/?only=query")]
    public async Task A_request_and_its_response_pass_unchanged(bool isInTransaction, string target)
    {
        Billing.Handler = async (work, http) =>
        {
            using StreamReader body = new(http.Request.Body);
            IHeaderDictionary got = http.Request.Headers;
            http.Response.StatusCode = 303;
            http.Response.Headers[Work.Header] = work.Token;
            http.Response.Headers.Location = "/elsewhere";
            http.Response.Headers.SetCookie = (string[])["a=1", "b=2"];
            await http.Response.WriteAsync(string.Join(
                '|', http.Request.Method, http.Features.Get<IHttpRequestFeature>()!.RawTarget, got.Authorization,
                got.ContentType, got.ContentLength, got.Cookie, got.UserAgent, await body.ReadToEndAsync()));
        };

        await InOrOutsideAsync(isInTransaction, async work =>
        {
            HttpRequestMessage request = work.Request(
                "PATCH", $"billing{target}", new StringContent("{}", new MediaTypeHeaderValue("application/json")));
            request.Headers.Authorization = new("Bearer", "ann");
            request.Headers.Add("User-Agent", "till/1 (test) lib/2");
            using HttpResponseMessage response = await work.Http.SendAsync(request);

            Assert.Equal(
                (303, isInTransaction ? "/billing/elsewhere" : "/elsewhere",
                    $"PATCH|{target}|Bearer ann|application/json|2||till/1 (test) lib/2|{{}}"),
                ((int)response.StatusCode, $"{response.Headers.Location}", await response.Content.ReadAsStringAsync()));
            Assert.Equal(["a=1", "b=2"], response.Headers.GetValues("Set-Cookie"));
        });

        Assert.Single(Billing.Requests);
    }

    [Theory]
    [InlineData("billing/a/../b")]
    [InlineData("billing/a/%2e%2E/b?c")]
    [InlineData("nobody/../billing/./b")]
    public async Task Dot_segments_are_resolved_before_the_service_is_chosen(string target)
    {
        Billing.Handler = (_, http) => http.Response.WriteAsync(http.Features.Get<IHttpRequestFeature>()!.RawTarget);

        await InOrOutsideAsync(isInTransaction: true, async work =>
            Assert.Equal("/b", (await work.SendAsync("GET", target)).Text.Split('?')[0]));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Headers_of_Ccr_pass_in_neither_direction(bool isInTransaction)
    {
        string[] got = [];
        Billing.Handler = (work, http) =>
        {
            got = [.. http.Request.Headers.Keys.Where(IsOfCcr)];
            http.Response.Headers[Work.Header] = work.Token ?? "echo";
            http.Response.Headers["ccr-refused"] = "1";
            return Task.CompletedTask;
        };

        await InOrOutsideAsync(isInTransaction, async work =>
        {
            HttpRequestMessage request = work.Request("POST", "billing/charge");
            request.Headers.Add("CCR-Other", "1");
            request.Headers.Add("ccr_transaction", "what WSGI, Rack and PHP take for the same header");
            using HttpResponseMessage response = await work.Http.SendAsync(request);

            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            Assert.DoesNotContain(response.Headers, header => IsOfCcr(header.Key));
        });

        Assert.Equal(isInTransaction ? [Work.Header, "ccr-transaction-id"] : [], got.Order(StringComparer.Ordinal));

        static bool IsOfCcr(string header) => header.StartsWith("ccr", StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task A_token_passes_from_no_caller_to_the_program()
    {
        Billing.Handler = (work, http) => http.Response.WriteAsync(work.Token ?? "none");

        Ending ending = await Shop.RunAsync(async work =>
        {
            Assert.Equal("none", (await (Outside with { Token = "other" }).SendAsync("GET", "billing/token")).Text);
            string own = (await work.SendAsync("GET", "billing/token")).Text;
            Assert.True(own.StartsWith("ccr_", StringComparison.Ordinal) && own != work.Token);
        });

        ending.AssertCommitted();
    }

    [Theory]
    [InlineData("POST")]
    [InlineData("GET")]
    public async Task A_request_with_a_token_that_bypasses_the_callers_sidecar_is_not_executed(string method)
    {
        Billing.Handler = (_, _) => Task.CompletedTask;

        await InOrOutsideAsync(isInTransaction: true, async work => Assert.Contains(
            "Sidecar:Calls", (await (Outside with { Token = work.Token }).SendAsync(method, "billing/charge")).Text,
            StringComparison.Ordinal));

        Assert.Empty(Billing.Requests);
    }

    [Fact]
    public async Task Outside_a_transaction_both_bodies_are_streamed()
    {
        Billing.Handler = async (_, http) =>
        {
            using StreamReader body = new(http.Request.Body);
            Assert.Equal("first", await body.ReadLineAsync());
            _read.SetResult();
            await http.Response.WriteAsync($"{await body.ReadToEndAsync()}\n");
            await _answered.Task.WaitAsync(Wait.Limit);
            await http.Response.WriteAsync("last");
        };
        Pipe sent = new();
        await sent.Writer.WriteAsync("first\n"u8.ToArray());

        Task<HttpResponseMessage> call = SidecarApp.Http.SendAsync(
            Outside.Request("POST", "billing/upload", new FlushedContent(sent.Reader)),
            HttpCompletionOption.ResponseHeadersRead);
        await _read.Task.WaitAsync(Wait.Limit);
        await sent.Writer.WriteAsync("second"u8.ToArray());
        await sent.Writer.CompleteAsync();
        using HttpResponseMessage response = await call.WaitAsync(Wait.Limit);
        using StreamReader received = new(await response.Content.ReadAsStreamAsync());

        Assert.Equal("second", await received.ReadLineAsync(Wait.Token()));
        _answered.SetResult();
        Assert.Equal("last", await received.ReadToEndAsync());
    }

    [Fact]
    public async Task Outside_a_transaction_the_headers_do_not_wait_for_the_body()
    {
        Billing.Handler = async (_, http) =>
        {
            await http.Response.Body.FlushAsync();
            await _answered.Task.WaitAsync(Wait.Limit);
            await http.Response.WriteAsync("event");
        };

        using HttpResponseMessage response =
            await SidecarApp.Http.GetAsync(Billing.Url, HttpCompletionOption.ResponseHeadersRead, Wait.Token());
        _answered.SetResult();

        Assert.Equal("event", await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Outside_a_transaction_a_response_that_breaks_off_does_not_look_complete()
    {
        Billing.Handler = async (_, http) =>
        {
            await http.Response.WriteAsync("the start");
            await _answered.Task.WaitAsync(Wait.Limit);
            http.Abort();
        };

        using HttpResponseMessage response =
            await SidecarApp.Http.GetAsync(Billing.Url, HttpCompletionOption.ResponseHeadersRead, Wait.Token());
        _answered.SetResult();

        await Assert.ThrowsAsync<HttpRequestException>(response.Content.ReadAsStringAsync);
    }

    [Fact]
    public async Task Outside_a_transaction_bodies_have_no_limit()
    {
        Billing.Handler = async (_, http) =>
        {
            await http.Request.Body.CopyToAsync(Stream.Null);
            await http.Response.Body.WriteAsync(new byte[BodyBytesMax + 1]);
        };

        using HttpResponseMessage response =
            await SidecarApp.Http.PostAsync(Billing.Url, new ByteArrayContent(new byte[BodyBytesMax + 1]));

        Assert.Equal(BodyBytesMax + 1, (await response.Content.ReadAsByteArrayAsync()).Length);
    }

    [Theory]
    [InlineData("shop", 502)]
    [InlineData("till", 500)]
    public async Task In_a_transaction_a_request_above_the_limit_does_not_reach_the_program(string caller, int status)
    {
        Ending ending = await OrderAsync(Caller(caller), async work =>
        {
            HttpRequestMessage request =
                work.Request("POST", "billing/charge", new ByteArrayContent(new byte[BodyBytesMax + 1]));
            request.Headers.ExpectContinue = true;
            Reply reply = await work.SendAsync(request);
            Assert.Equal(status, reply.Status);
            Assert.Contains("32 MiB", reply.Text, StringComparison.Ordinal);
        });

        ending.AssertFailed();
        Assert.Empty(Billing.Requests);
    }

    [Theory]
    [InlineData("billing/large")]
    [InlineData("billing/call")]
    public async Task In_a_transaction_a_response_above_the_limit_rolls_back_without_a_retry(string target)
    {
        Depot.Handler = (_, http) => http.Response.Body.WriteAsync(new byte[BodyBytesMax + 1]).AsTask();
        Billing.Handler = async (work, http) =>
        {
            await work.InsertAsync("charge");
            await (App.IdOf(http) == "call" ? work.SendAsync("GET", "depot/large") : Depot.Handler(work, http));
        };

        (await OrderAsync(Shop, work => work.SendAsync("POST", target))).AssertFailed("32 MiB");

        await AssertRowsAsync(Shop, "", "");
    }

    [Theory]
    [InlineData("gRPC")]
    [InlineData("upgrade")]
    public async Task In_a_transaction_an_upgrade_and_gRPC_get_a_clear_error(string kind)
    {
        (await Shop.RunAsync(SendAsync)).AssertFailed(kind);

        Assert.Empty(Billing.Requests);

        async Task SendAsync(Work work)
        {
            HttpRequestMessage request = work.Request(kind == "gRPC" ? "POST" : "GET", "billing/charge");
            if (kind == "gRPC")
            {
                request.Content = new StringContent("", new MediaTypeHeaderValue("application/grpc+proto"));
            }
            else
            {
                request.Headers.Connection.Add("Upgrade");
                request.Headers.Upgrade.Add(new("websocket"));
            }

            Reply reply = await work.SendAsync(request);
            Assert.Equal(502, reply.Status);
            Assert.Contains(kind, reply.Text, StringComparison.Ordinal);
        }
    }

    /// <summary>Java's HttpClient makes this offer with each request, and goes on with HTTP/1.1.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_offer_of_HTTP_2_is_ignored(bool isInTransaction)
    {
        Billing.Handler = (_, http) => http.Response.WriteAsync($"{http.Request.Headers["HTTP2-Settings"].Count}");

        await InOrOutsideAsync(isInTransaction, async work =>
        {
            HttpRequestMessage request = work.Request("GET", "billing/price");
            request.Headers.Add("Connection", "Upgrade, HTTP2-Settings");
            request.Headers.Add("Upgrade", "h2c");
            request.Headers.Add("HTTP2-Settings", "AAEAAEAA");
            Assert.Equal(new Reply(200, "0"), await work.SendAsync(request));
        });
    }

    [Theory]
    [InlineData(null)]
    [InlineData("ccr_0123456789abcdef0123456789abcdef")]
    public async Task A_call_needs_an_open_token(string? token)
    {
        Assert.Equal(403, (await Shop.WorkOf(token).SendAsync("POST", "billing/charge")).Status);

        Assert.Empty(Billing.Requests);
    }

    [Fact]
    public async Task A_call_to_an_unknown_service_names_the_setting()
    {
        Reply? reply = null;

        await Shop.RunAsync(async work => reply = await work.SendAsync("POST", "biling/charge"));

        Assert.Equal(502, reply!.Status);
        Assert.Contains("Ccr:Services", reply.Text, StringComparison.Ordinal);
    }

    private async Task InOrOutsideAsync(bool isInTransaction, Func<Work, Task> work)
    {
        if (isInTransaction)
        {
            (await Shop.RunAsync(work)).AssertCommitted();
        }
        else
        {
            await work(Outside);
        }
    }

    /// <summary>Sends each piece at once. StreamContent leaves it in HttpClient's buffer.</summary>
    private sealed class FlushedContent(PipeReader pieces) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            pieces.CopyToAsync(PipeWriter.Create(stream));

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
