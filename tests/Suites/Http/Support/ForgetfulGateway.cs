using System.Net;
using Grpc.Core;
using Grpc.Net.Client;
using Grpc.Net.Client.Configuration;

namespace Ccr.Http.Tests;

/// <summary>Lets the service answer a gRPC call to its end, drops the first answers, and says 503 instead.</summary>
internal sealed class ForgetfulGateway(int answersLost) : DelegatingHandler(new SocketsHttpHandler())
{
    private int _passed;

    public int Passed => _passed;

    /// <summary>A channel through it that makes three attempts, by gRPC's own policy.</summary>
    public GrpcChannelOptions Retrying => new()
    {
        HttpHandler = this,
        ServiceConfig = new ServiceConfig
        {
            MethodConfigs =
            {
                new MethodConfig
                {
                    Names = { MethodName.Default },
                    RetryPolicy = new RetryPolicy
                    {
                        MaxAttempts = 3,
                        InitialBackoff = TimeSpan.FromMilliseconds(1),
                        MaxBackoff = TimeSpan.FromMilliseconds(1),
                        BackoffMultiplier = 1,
                        RetryableStatusCodes = { StatusCode.Unavailable },
                    },
                },
            },
        },
    };

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        int attempt = Interlocked.Increment(ref _passed);
        request.Headers.Authorization = new("Bearer", $"fresh{attempt}");
        HttpResponseMessage answer = await base.SendAsync(request, cancellationToken);
        if (attempt > answersLost)
        {
            return answer;
        }

        using (answer)
        {
            await answer.Content.CopyToAsync(Stream.Null, cancellationToken);
            return new HttpResponseMessage(HttpStatusCode.ServiceUnavailable) { Version = HttpVersion.Version20 };
        }
    }
}
