using System.Net.Sockets;
using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;

namespace Ccr.Clustering;

/// <summary>The connection to one URL of etcd, and the login there. It is replaced after a failure.</summary>
internal sealed class EtcdMember : IDisposable
{
    private readonly ClusterOptions _options;
    private readonly HttpClient _http;
    private readonly GrpcChannel _channel;
    private volatile string? _token;
    private volatile bool _hasLoggedIn;

    /// <exception cref="EtcdException">A certificate cannot be read.</exception>
    public EtcdMember(string url, ClusterOptions options)
    {
        (Url, _options, _http) = (url, options, EtcdChannel.NewHttpClient(options));
        _channel = EtcdChannel.Open(url, _http);
        Invoker = _channel.CreateCallInvoker();
    }

    public string Url { get; }

    public CallInvoker Invoker { get; }

    public Metadata Headers => HeadersOf(_token);

    /// <summary>Why the client has left it, or null.</summary>
    public EtcdException? Failure { get; set; }

    /// <summary>The answer by which it was found to be of the right etcd, or null.</summary>
    public MemberAnswer? Admitted { get; set; }

    public bool DeniesStatus { get; set; }

    /// <summary>Logs in first, if that is needed.</summary>
    /// <exception cref="RpcException">The request has failed.</exception>
    public T Send<T>(Func<CallInvoker, CallOptions, T> send, int timeoutMs)
    {
        CallOptions With(string? token) => new(HeadersOf(token), DateTime.UtcNow.AddMilliseconds(timeoutMs));
        T LogInAndSend()
        {
            AuthenticateRequest login = new() { Name = _options.User, Password = _options.Password };
            try
            {
                _token = new Auth.AuthClient(Invoker).Authenticate(login, With(null)).Token;
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.FailedPrecondition)
            {
                _token = null; // authentication is not enabled
            }

            _hasLoggedIn = true;
            return send(Invoker, With(_token));
        }

        try
        {
            return _options.User is null || _hasLoggedIn ? send(Invoker, With(_token)) : LogInAndSend();
        }
        catch (RpcException e) when (_options.User is not null && NeedsLogin(e))
        {
            return LogInAndSend();
        }
    }

    /// <summary>Null for a request that this version of etcd allows only to the role root.</summary>
    public static T? UnlessDenied<T>(Func<T> request)
        where T : class
    {
        try
        {
            return request();
        }
        catch (RpcException e) when (e.Status.Detail.EndsWith("permission denied", StringComparison.Ordinal)
            || e.StatusCode == StatusCode.PermissionDenied)
        {
            return null;
        }
    }

    /// <summary>The page /metrics, which needs no login. Null where this URL does not serve it.</summary>
    /// <exception cref="EtcdException">It is served, but has not arrived in time.</exception>
    public string? ReadMetrics(int timeoutMs)
    {
        try
        {
            using CancellationTokenSource late = new(timeoutMs);
            using HttpRequestMessage request = new(HttpMethod.Get, $"{Url}/metrics");
            using HttpResponseMessage response = _http.Send(request, late.Token);
            using StreamReader page = new(response.Content.ReadAsStream(late.Token));
            return response.IsSuccessStatusCode ? page.ReadToEnd() : null;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            return null;
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            throw new EtcdException(EtcdError.Slow, $"etcd at {Url} did not answer within {timeoutMs} ms (/metrics).");
        }
    }

    public void Dispose()
    {
        _channel.Dispose();
        _http.Dispose();
    }

    /// <summary>With "hasleader" a member that is cut off fails at once, and ends its watches.</summary>
    private static Metadata HeadersOf(string? token) =>
        token is null ? [new("hasleader", "true")] : [new("hasleader", "true"), new("token", token)];

    /// <summary>etcd has not executed such a request.</summary>
    private static bool NeedsLogin(RpcException failure) => failure.StatusCode == StatusCode.Unauthenticated
        || failure.Status.Detail.EndsWith("is old", StringComparison.Ordinal)
        || failure.Status.Detail.EndsWith("user name is empty", StringComparison.Ordinal);
}
