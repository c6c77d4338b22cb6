using System.Net.Sockets;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>"shop" calls "billing", whose program is a <see cref="RawProgram"/>.</summary>
public sealed class RawDeployment : Deployment
{
    public RawProgram Program { get; } = new();

    public SidecarApp Shop { get; private set; } = null!;

    public SidecarApp Billing { get; private set; } = null!;

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        Billing = await StartSidecarAsync("billing", [.. Serving("billing"), $"Sidecar:Program={Program.Url}"]);
        Shop = await StartSidecarAsync("shop", Calling(Billing));
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        Program.Dispose();
    }
}

/// <summary>Servers and clients with other habits than Kestrel and HttpClient.</summary>
[Trait("Category", "Integration")]
public sealed class ProxyTests(RawDeployment raw) : IClassFixture<RawDeployment>
{
    private const string Empty = "ccr-transaction: echo\r\nContent-Length: 0\r\n\r\n";
    private const int Large = 24 << 20;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_connection_of_HTTP_1_0_is_not_used_again(bool isInTransaction)
    {
        raw.Program.Handler = async (_, stream) =>
        {
            await RawProgram.WriteAsync(stream, $"HTTP/1.0 201 Created\r\n{Empty}");
            await RawProgram.ReadHeadAsync(stream); // the server is slow to close
            return false;
        };

        await InOrOutsideAsync(isInTransaction, async work =>
        {
            for (int count = 0; count < 5; count++)
            {
                Assert.Equal(201, (await work.SendAsync("POST", $"billing/{count}")).Status);
            }
        });
    }

    [Theory]
    [InlineData(true, 204)]
    [InlineData(false, 204)]
    [InlineData(true, 205)]
    [InlineData(false, 205)]
    public async Task A_response_without_content_may_have_a_length(bool isInTransaction, int status)
    {
        Respond($"HTTP/1.1 {status} None\r\nccr-transaction: echo\r\nContent-Length: 2\r\n\r\n{{}}");

        await InOrOutsideAsync(isInTransaction, async work =>
            Assert.Equal(new Reply(status, ""), await work.SendAsync("DELETE", "billing/charge")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_offer_of_TLS_and_a_long_target_reach_the_program(bool isInTransaction)
    {
        Respond($"HTTP/1.1 200 OK\r\n{Empty}");

        await InOrOutsideAsync(isInTransaction, async work =>
        {
            HttpRequestMessage offer = work.Request("GET", "billing/price");
            offer.Headers.Add("Connection", "Upgrade");
            offer.Headers.Add("Upgrade", "TLS/1.2");
            Assert.Equal(200, (await work.SendAsync(offer)).Status);
            Assert.Equal(200, (await work.SendAsync("GET", $"billing/?{new string('x', 20_000)}")).Status);
        });
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(false, true)]
    public async Task A_rejection_before_the_body_is_read_reaches_the_client(bool isInTransaction, bool expects)
    {
        string seen = "";
        raw.Program.Handler = async (head, stream) =>
        {
            seen = head;
            await RawProgram.WriteAsync(stream, $"HTTP/1.1 401 No\r\nConnection: close\r\n{Empty}");
            return false;
        };

        await InOrOutsideAsync(isInTransaction, async work =>
        {
            HttpRequestMessage request = work.Request("POST", "billing/upload", new ByteArrayContent(new byte[Large]));
            request.Headers.ExpectContinue = expects;
            Assert.Equal(new Reply(401, ""), await work.SendAsync(request));
        });

        Assert.Equal(expects, seen.Contains("Expect: 100-continue", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_program_may_respond_while_it_reads(bool isInTransaction)
    {
        raw.Program.Handler = (_, stream) => EchoAsync(stream, Large);

        await InOrOutsideAsync(isInTransaction, async work => Assert.Equal(Large, (await work.SendAsync(
            work.Request("POST", "billing/echo", new ByteArrayContent(new byte[Large])), Wait.Token())).Text.Length));
    }

    [Fact]
    public async Task A_longer_response_during_the_upload_fails_by_name()
    {
        raw.Program.Handler = (_, stream) => EchoAsync(stream, 3 * Large);
        using HttpMessageInvoker client = new(new OnceHandler());

        HttpRequestException error = await Assert.ThrowsAsync<HttpRequestException>(() => client.SendAsync(
            new(HttpMethod.Post, raw.Program.Url) { Content = new ByteArrayContent(new byte[3 * Large]) },
            Wait.Token()));

        Assert.Contains("32 MiB", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_program_that_responds_and_neither_reads_nor_closes_causes_no_hang()
    {
        TaskCompletionSource<bool> ended = new();
        raw.Program.Handler = async (_, stream) =>
        {
            await RawProgram.WriteAsync(stream, $"HTTP/1.1 413 No\r\n{Empty}");
            return await ended.Task;
        };
        using HttpMessageInvoker client = new(new OnceHandler(TimeSpan.FromMilliseconds(100)));

        using HttpResponseMessage response = await client.SendAsync(
            new(HttpMethod.Post, raw.Program.Url) { Content = new ByteArrayContent(new byte[Large]) }, Wait.Token());
        ended.SetResult(false);

        Assert.Equal(413, (int)response.StatusCode);
    }

    /// <summary>HttpClient would repeat it, because the server has not asked for the body.</summary>
    [Fact]
    public async Task A_request_with_Expect_is_not_sent_again()
    {
        int requests = 0;
        raw.Program.Handler = (_, _) => Task.FromResult(Interlocked.Increment(ref requests) < 0);

        string head = await RawProgram.AskAsync(
            raw.Billing.Url.Port, "POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 9\r\n\r\n");

        Assert.Equal(("HTTP/1.1 502", 1), (head[..12], requests));
    }

    [Fact]
    public async Task The_program_gets_the_host_and_the_scheme_and_no_header_of_one_hop()
    {
        string seen = "";
        raw.Program.Handler = async (head, stream) =>
        {
            seen = head;
            await RawProgram.WriteAsync(stream, $"HTTP/1.1 200 OK\r\nConnection: X-Back\r\nX-Back: 1\r\n{Empty}");
            return true;
        };

        string back = await RawProgram.AskAsync(
            raw.Billing.Url.Port,
            "GET / HTTP/1.1\r\nHost: xn--bcher-kva.example\r\nConnection: X-Hop\r\nX-Hop: 1\r\n\r\n");

        Assert.Equal(
            ["GET / HTTP/1.1", "Host: xn--bcher-kva.example", "X-Forwarded-For: 127.0.0.1", "X-Forwarded-Proto: http"],
            seen.Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal));
        Assert.DoesNotContain("X-Back", back, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("POST /billing/café HTTP/1.1\r\nHost: a\r\nTOKEN")]
    [InlineData("POST /billing/a b HTTP/1.1\r\nHost: a\r\nTOKEN")]
    [InlineData("POST /billing/a HTTP/1.1\r\nTOKEN\r\nHost: a\r\nno colon")]
    public async Task A_call_that_is_no_valid_HTTP_fails_the_transaction(string request)
    {
        Ending ending = await raw.Shop.RunAsync(async work => Assert.StartsWith(
            "HTTP/1.1 400",
            await RawProgram.AskAsync(
                raw.Shop.Sidecar.CallsPort, request.Replace("TOKEN", $"{Work.Header}: {work.Token}") + "\r\n\r\n")));

        ending.AssertFailed("not valid HTTP");
    }

    private static async Task<bool> EchoAsync(NetworkStream stream, int length)
    {
        await RawProgram.WriteAsync(
            stream, $"HTTP/1.1 200 OK\r\nccr-transaction: echo\r\nContent-Length: {length}\r\n\r\n");
        byte[] piece = new byte[1 << 16];
        for (; length > 0; length -= piece.Length)
        {
            await stream.ReadExactlyAsync(piece);
            await stream.WriteAsync(piece);
        }

        return true;
    }

    private void Respond(string response) => raw.Program.Handler = async (_, stream) =>
    {
        await RawProgram.WriteAsync(stream, response);
        return true;
    };

    private async Task InOrOutsideAsync(bool isInTransaction, Func<Work, Task> work)
    {
        if (isInTransaction)
        {
            (await raw.Shop.RunAsync(work, retries: 0)).AssertCommitted();
        }
        else
        {
            await work(raw.Billing.WorkOf(null) with { AddressOf = target => new(raw.Billing.Url, target[7..]) });
        }
    }
}
