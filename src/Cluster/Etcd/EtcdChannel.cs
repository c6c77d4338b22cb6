using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Transport;
using Grpc.Net.Client;

namespace Ccr.Clustering;

/// <summary>Makes the connection to one member of etcd.</summary>
internal static class EtcdChannel
{
    /// <summary>etcd closes a connection that pings more often than every five seconds.</summary>
    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(10);

    /// <exception cref="EtcdException">A certificate cannot be read.</exception>
    public static GrpcChannel Open(string url, ClusterOptions options) => GrpcChannel.ForAddress(url, new()
    {
        // In a wrapper, so that gRPC adds no balancer with its own backoff between connection attempts.
        HttpClient = new HttpClient(new SocketsHttpHandler
        {
            SslOptions = TlsOf(options),
            UseProxy = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            KeepAlivePingDelay = PingInterval,
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
        })
        { Timeout = Timeout.InfiniteTimeSpan },
        DisposeHttpClient = true,
        MaxReceiveMessageSize = 256 << 20,
    });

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
                own = OperatingSystem.IsWindows()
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
