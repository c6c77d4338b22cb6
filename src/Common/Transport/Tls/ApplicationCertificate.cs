using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>
/// The certificate that all replicas of an application share, in the files of a Kubernetes TLS secret: tls.crt, tls.key
/// and perhaps ca.crt (SEM-23). With ca.crt it trusts what those authorities have issued, and without it only itself.
/// A certificate speaks for the applications that are its DNS names or its common name. Changed files are read again.
/// </summary>
internal sealed class ApplicationCertificate
{
    private readonly Lock _lock = new();
    private Loaded _loaded;

    /// <summary>Reads the files in a directory.</summary>
    /// <exception cref="IOException">They cannot be used; the message says why.</exception>
    public ApplicationCertificate(string directory)
    {
        Directory = Path.GetFullPath(directory);
        _loaded = Load(null);
    }

    /// <summary>Where the files are.</summary>
    public string Directory { get; }

    /// <summary>The applications that it speaks for.</summary>
    public IReadOnlyList<string> Names => NamesOf(Current.Shown.TargetCertificate);

    /// <summary>Files that are being replaced change nothing until they fit together.</summary>
    private Loaded Current
    {
        get
        {
            lock (_lock)
            {
                try
                {
                    Loaded before = _loaded;
                    _loaded = Load(before);
                    _ = ReferenceEquals(before, _loaded)
                        ? Task.CompletedTask
                        : StoredKeys.OfProcess.RetireAsync(before.Shown.TargetCertificate);
                }
                catch (IOException)
                {
                    // The next handshake tries again.
                }

                return _loaded;
            }
        }
    }

    /// <summary>Settings for one handshake with any trusted application that connects.</summary>
    public SslServerAuthenticationOptions Accepting() => Accepting(new PeerValidator(null, applicationsToo: false));

    /// <summary>Settings for one handshake with a node, whose application the certificate has to name.</summary>
    public SslClientAuthenticationOptions Calling(NodeName node) =>
        Calling(new PeerValidator(node, applicationsToo: false));

    internal static string[] NamesOf(X509Certificate2 certificate)
    {
        IEnumerable<string?> common = certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(part => !part.HasMultipleElements && part.GetSingleElementType().Value == "2.5.4.3")
            .Select(part => part.GetSingleElementValue());
        return
        [
            .. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
                .SelectMany(names => names.EnumerateDnsNames()).Concat(common)
                .OfType<string>().Where(name => NodeName.TryParse(name, out _)).Distinct(),
        ];
    }

    internal SslServerAuthenticationOptions Accepting(PeerValidator validator)
    {
        Loaded now = Current;
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = now.Shown,
            ClientCertificateRequired = true,
            AllowTlsResume = false,
            CertificateChainPolicy = now.Policy(),
            RemoteCertificateValidationCallback = validator.OfApplications(now.Pinned),
        };
    }

    internal SslClientAuthenticationOptions Calling(PeerValidator validator)
    {
        Loaded now = Current;
        return new SslClientAuthenticationOptions
        {
            TargetHost = "", // the application is validated, and no host
            ClientCertificateContext = now.Shown,
            AllowTlsResume = false,
            CertificateChainPolicy = now.Policy(),
            RemoteCertificateValidationCallback = validator.OfApplications(now.Pinned),
        };
    }

    /// <summary>The fingerprints of the certificates that trust starts from.</summary>
    internal HashSet<string> Anchors()
    {
        Loaded now = Current;
        return now.Pinned is { } own ? [own] : [.. now.Authorities.Select(TlsFolder.Fingerprint)];
    }

    /// <summary>The own certificate, its intermediates, and the trusted authorities.</summary>
    internal List<(string Name, DateTimeOffset End, string? Warning)> Expiries(DateTimeOffset now)
    {
        Loaded loaded = Current;
        return
        [
            Expiry(Directory, loaded.Shown.TargetCertificate, $"The certificate in {Directory}"),
            .. loaded.Authorities.Concat(loaded.Shown.IntermediateCertificates)
                .Where(one => !one.Equals(loaded.Shown.TargetCertificate)).GroupBy(one => one.Subject)
                .Select(same => Expiry(
                    same.Key, same.MaxBy(one => one.NotAfter)!, $"The authority {same.Key} in {Directory}")),
        ];

        // Short-lived certificates are renewed when a third of their time is left, so it warns later.
        (string, DateTimeOffset, string?) Expiry(string name, X509Certificate2 one, string what)
        {
            DateTime end = one.NotAfter.ToUniversalTime();
            TimeSpan left = end - now.UtcDateTime;
            bool isSoon = left < TransportLimits.CertificateEndsSoon && left < (one.NotAfter - one.NotBefore) / 6;
            return (name, end, isSoon ? $"{what} is valid until {end:u}. Renew it." : null);
        }
    }

    internal IEnumerable<string> Warnings(DateTimeOffset now) =>
        Expiries(now).Select(one => one.Warning).OfType<string>();

    private Loaded Load(Loaded? before)
    {
        try
        {
            string chain = Read("tls.crt"), key = Read("tls.key");
            string trusted = File.Exists(Path.Combine(Directory, "ca.crt")) ? Read("ca.crt") : "";
            if (before is not null && before.Texts == (chain, key, trusted))
            {
                return before;
            }

            X509Certificate2Collection all = [], authorities = [];
            all.ImportFromPem(chain);
            authorities.ImportFromPem(trusted);
            if (authorities.Count == 0 && !string.IsNullOrWhiteSpace(trusted))
            {
                throw new CryptographicException("ca.crt holds no certificate in PEM format.");
            }

            X509Certificate2 own = TlsFiles.Usable(X509Certificate2.CreateFromPem(chain, key));
            all.RemoveAt(0);
            return new Loaded(
                (chain, key, trusted), SslStreamCertificateContext.Create(own, all, offline: true), authorities);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException
            or ArgumentException)
        {
            throw new IOException(
                $"The certificate in {Printable.Of(Directory)} cannot be used. It needs tls.crt and its key tls.key, "
                + $"both in PEM format. {e.Message}",
                e);
        }
    }

    private string Read(string file) => NodeFiles.ReadText(Path.Combine(Directory, file));

    private sealed record Loaded(
        (string Chain, string Key, string Trusted) Texts, SslStreamCertificateContext Shown,
        X509Certificate2Collection Authorities)
    {
        /// <summary>The fingerprint of the only trusted certificate; null where authorities are trusted.</summary>
        public string? Pinned => Authorities.Count == 0 ? TlsFolder.Fingerprint(Shown.TargetCertificate) : null;

        public X509ChainPolicy Policy()
        {
            X509ChainPolicy policy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
            };
            policy.CustomTrustStore.AddRange(Authorities);
            return policy;
        }
    }
}
