using System.Net;
using System.Net.Sockets;
using Ccr.Kubernetes;

namespace Ccr.Packaging.Tests;

/// <summary>The Kubernetes tests compare each response with the databases, so an order must be sent once.</summary>
public sealed class CustomersTests
{
    [Fact]
    public async Task An_order_is_not_resent_when_its_replica_dies_before_the_response()
    {
        using TcpListener replica = new(IPAddress.Loopback, 0);
        replica.Start();
        using SocketsHttpHandler handler = new() { UseProxy = false };
        using HttpClient http = new(handler) { BaseAddress = new Uri($"http://{replica.LocalEndpoint}/") };

        Task ordering = Customers.PostOnceAsync(http, "orders/1/7");
        int requests = 0;
        while (replica.AcceptTcpClientAsync() is var next && await Task.WhenAny(ordering, next) == next)
        {
            using TcpClient connection = await next;
            using StreamReader request = new(connection.GetStream());
            while (await request.ReadLineAsync() is { Length: > 0 } line)
            {
                requests += line.StartsWith("POST ", StringComparison.Ordinal) ? 1 : 0;
            }
        }

        await Assert.ThrowsAsync<HttpRequestException>(() => ordering);
        Assert.Equal(1, requests);
    }
}
