using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Os;
using Ccr.Transport;
using Grpc.Net.Client;

namespace Ccr.Clustering;

/// <summary>Makes the connection to one member of etcd.</summary>
internal static class EtcdChannel
{
    /// <summary>etcd closes a connection that pings more often than every five seconds.</summary>
    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(10);

    private const int PageBytesMax = 16 << 20;

    /// <summary>gRPC gets a client and no handler, so that it adds no balancer with its own backoff.</summary>
    public static GrpcChannel Open(string url, HttpClient http) =>
        GrpcChannel.ForAddress(url, new() { HttpClient = http, MaxReceiveMessageSize = 256 << 20 });

    /// <exception cref="EtcdException">A certificate cannot be read.</exception>
    public static HttpClient NewHttpClient(ClusterOptions options) => new(new SocketsHttpHandler
    {
        SslOptions = TlsOf(options),
        UseProxy = false,
        AllowAutoRedirect = false,
        ActivityHeadersPropagator = null,
        KeepAlivePingDelay = PingInterval,
        KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
    })
    { Timeout = Timeout.InfiniteTimeSpan, MaxResponseContentBufferSize = PageBytesMax };

    private static SslClientAuthenticationOptions TlsOf(ClusterOptions options)
    {
        SslClientAuthenticationOptions tls = new();
        try
        {
            if (options.CaFile is { } authorities)
            {
                tls.CertificateChainPolicy = new X509ChainPolicy
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    RevocationMode = X509RevocationMode.NoCheck,
                    DisableCertificateDownloads = true,
                };
                tls.CertificateChainPolicy.CustomTrustStore.ImportFromPem(NodeFiles.ReadText(authorities));
            }

            if (options.CertificateFile is { } file)
            {
                X509Certificate2Collection chain = [];
                string pem = NodeFiles.ReadText(file);
                chain.ImportFromPem(pem);
                X509Certificate2 own = X509Certificate2.CreateFromPem(pem, NodeFiles.ReadText(options.KeyFile ?? file));

                // The TLS of Windows cannot use a key that is only in memory.
                own = Platform.IsWindows
                    ? X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null)
                    : own;
                tls.ClientCertificateContext = SslStreamCertificateContext.Create(own, chain, offline: true);
            }

            return tls;
        }
        catch (Exception e) when (
            e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new EtcdException(
                EtcdError.Rejected, $"Cluster:CaFile, CertificateFile or KeyFile cannot be used: {e.Message}");
        }
    }
}
