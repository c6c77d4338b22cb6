using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Transport;

namespace Ccr.Services.Endpoints;

/// <summary>
/// TLS for the HTTP port. A node's certificate has no host names, which browsers and Prometheus require. So it signs a
/// server certificate with these names. The files are read for each handshake, so changes need no restart.
/// </summary>
internal sealed class HttpTls(TlsFolder folder, IReadOnlyCollection<string> names)
{
    /// <summary>The certificates of clients, or of their authority. They grant nothing at other ports.</summary>
    public const string MonitorsFile = "monitors.crt";

    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    private readonly Lock _lock = new();
    private (DateTime Written, SslStreamCertificateContext Context)? _issued;
    private ApplicationCertificate? _shared;

    /// <summary>The handshake succeeds without a client certificate, because the probes are open.</summary>
    /// <exception cref="AuthenticationException">It failed.</exception>
    public async Task<Handshake> AcceptAsync(SslStream stream, CancellationToken cancellation)
    {
        Handshake result = new();
        X509ChainPolicy policy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        SslServerAuthenticationOptions options = new()
        {
            ServerCertificateContext = ServerCertificate(),
            ClientCertificateRequired = true,
            AllowTlsResume = false,
            CertificateChainPolicy = policy,
            RemoteCertificateValidationCallback = (_, shown, chain, errors) =>
            {
                result.Objection ??= errors == SslPolicyErrors.None ? null : Describe(shown, chain);
                return result.IsValidated = true;
            },
        };
        try
        {
            policy.CustomTrustStore.ImportFromPem(NodeFiles.ReadText(Path.Combine(folder.Root, MonitorsFile)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            result.Objection = $"No client is trusted, because the node's tls/{MonitorsFile} is missing or unreadable.";
        }

        await stream.AuthenticateAsServerAsync(options, cancellation).ConfigureAwait(false);
        result.Objection ??= result.IsValidated ? null : Describe(null, null);
        return result;
    }

    private static string Describe(X509Certificate? shown, X509Chain? chain) => shown is null || chain is null
        ? $"This needs a client certificate that the node's tls/{MonitorsFile} trusts."
        : $"The node's tls/{MonitorsFile} does not trust the client certificate "
            + $"({string.Join(", ", chain.ChainStatus.Select(one => one.Status))}).";

    private SslStreamCertificateContext ServerCertificate()
    {
        lock (_lock)
        {
            try
            {
                if (folder.IsShared)
                {
                    return (_shared ??= new ApplicationCertificate(folder.Root)).Accepting().ServerCertificateContext!;
                }

                DateTime written = folder.Exists ? File.GetLastWriteTimeUtc(folder.NodeCertificate)
                    : throw new IOException("The node has no certificates: create them with 'ccrctl node init NAME'.");
                if (_issued is not { } issued || issued.Written != written)
                {
                    _issued = issued = (written, SslStreamCertificateContext.Create(Issue(), null, offline: true));
                }

                return issued.Context;
            }
            catch (Exception e) when (e is IOException or CryptographicException or ArgumentException)
            {
                throw new AuthenticationException(e.Message);
            }
        }
    }

    private X509Certificate2 Issue()
    {
        using X509Certificate2 node = folder.ReadOwn("node");
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={TlsFolder.SubjectOf(node)}, OU=http", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder alternatives = new();
        foreach (string name in names)
        {
            if (IPAddress.TryParse(name, out IPAddress? address))
            {
                alternatives.AddIpAddress(address);
            }
            else if (Uri.CheckHostName(name) == UriHostNameType.Dns && !name.EndsWith('-'))
            {
                alternatives.AddDnsName(name);
            }
        }

        request.CertificateExtensions.Add(alternatives.Build());
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(ServerAuthentication)], false));
        using X509Certificate2 issued =
            request.Create(node, node.NotBefore, node.NotAfter, RandomNumberGenerator.GetBytes(16));
        return TlsFiles.Usable(issued.CopyWithPrivateKey(key));
    }

    /// <summary>What a handshake has shown of the client.</summary>
    internal sealed class Handshake
    {
        /// <summary>Why it may only use the probes; null if it is trusted.</summary>
        public string? Objection { get; set; }

        public bool IsValidated { get; set; }
    }
}
