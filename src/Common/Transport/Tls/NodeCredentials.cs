using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>
/// What a service or an application shows to other nodes, and whom it trusts. Both ends prove who they are, and the
/// node is the subject of a certificate that was trusted by hand (SEM-23): no authority, host name or revocation list
/// is asked. The replicas of an application show an <see cref="ApplicationCertificate"/> instead.
/// </summary>
internal sealed class NodeCredentials
{
    private readonly string _name = "";
    private readonly ApplicationCertificate? _application;
    private readonly Lock _lock = new();
    private SslStreamCertificateContext _shown = null!;
    private (string File, DateTime Written) _source;
    private SslStreamCertificateContext? _deputy;
    private bool _isInCluster;

    private NodeCredentials(TlsFolder folder, string name)
    {
        Folder = folder;
        _name = name;
        _source = Source(hasEnded: false);
        _shown = Read(_source.File);
    }

    private NodeCredentials(ApplicationCertificate application) => _application = application;

    /// <summary>The directory of the files.</summary>
    internal string Directory => _application?.Directory ?? Folder.Root;

    /// <summary>Not with an application's certificate.</summary>
    private TlsFolder Folder { get; } = null!;

    /// <summary>What the managers of an application's replicas show.</summary>
    public static NodeCredentials Of(ApplicationCertificate application) =>
        new(application ?? throw new ArgumentNullException(nameof(application)));

    /// <summary>What the services of a node show; null where it has no certificates.</summary>
    /// <exception cref="IOException">They cannot be read; the message is a sentence.</exception>
    public static NodeCredentials? OfNode(TlsFolder folder) => Of(folder, "node");

    /// <summary>What an application on the node shows; null where it has no certificates.</summary>
    /// <exception cref="IOException">They cannot be read; the message is a sentence.</exception>
    public static NodeCredentials? OfApplication(TlsFolder folder) => Of(folder, "application");

    /// <summary>When each certificate expires, with a sentence if that is soon.</summary>
    /// <exception cref="IOException">One cannot be read.</exception>
    public IReadOnlyList<(string Name, DateTimeOffset End, string? Warning)> Expiries(DateTimeOffset now) =>
        _application?.Expiries(now) ?? [.. CertificateEnds.Of(Folder, now), .. CertificateEnds.OfMonitors(Folder, now)];

    /// <summary>Settings for one handshake with whoever connects.</summary>
    internal SslServerAuthenticationOptions Accepting(PeerValidator judge) => _application?.Accepting(judge) ?? new()
    {
        ServerCertificateContext = _deputy ?? Shown(),
        ClientCertificateRequired = true,
        CertificateChainPolicy = Policy(),
        RemoteCertificateValidationCallback = CallbackOf(judge),
    };

    /// <summary>Settings for one handshake with a node that is called.</summary>
    internal SslClientAuthenticationOptions Calling(PeerValidator judge) => _application?.Calling(judge) ?? new()
    {
        TargetHost = "", // who answers is judged by the certificate's subject
        ClientCertificateContext = _deputy ?? Shown(),
        CertificateChainPolicy = Policy(),
        RemoteCertificateValidationCallback = CallbackOf(judge),
    };

    /// <summary>A sentence for each certificate that expires soon.</summary>
    internal IEnumerable<string> Warnings(DateTimeOffset now) =>
        _application?.Warnings(now) ?? CertificateEnds.Warnings(Folder, now);

    /// <summary>A text that changes when <see cref="Anchors"/> do; null when the files are gone.</summary>
    internal string? TrustState() =>
        _application is not null ? string.Join(' ', Anchors().Order()) : Folder.Exists ? Folder.State() : null;

    /// <summary>The fingerprints of the certificates that trust starts from.</summary>
    internal HashSet<string> Anchors() =>
        _application?.Anchors() ?? [.. Folder.Anchors().Select(TlsFolder.Fingerprint)];

    /// <summary>From now on deputies are accepted, and this certificate is shown if there is one.</summary>
    internal NodeCredentials InCluster(X509Certificate2? deputy)
    {
        _isInCluster = true;
        _deputy = deputy is null ? null : SslStreamCertificateContext.Create(deputy, null, offline: true);
        return this;
    }

    private RemoteCertificateValidationCallback CallbackOf(PeerValidator judge)
    {
        judge.AcceptsDeputies = _isInCluster;
        return judge.Judge;
    }

    private static NodeCredentials? Of(TlsFolder folder, string name)
    {
        ArgumentNullException.ThrowIfNull(folder);
        return folder.Exists ? new NodeCredentials(folder, name)
            : folder.IsShared ? Of(new ApplicationCertificate(folder.Root))
            : null;
    }

    /// <summary>Read again when it was renewed; what cannot be read now changes nothing.</summary>
    private SslStreamCertificateContext Shown()
    {
        lock (_lock)
        {
            (string File, DateTime Written) source = Source(_shown.TargetCertificate.NotAfter <= DateTime.Now);
            if (source != _source)
            {
                try
                {
                    X509Certificate2 replaced = _shown.TargetCertificate;
                    _shown = Read(source.File);
                    _source = source;
                    _ = StoredKeys.OfProcess.RetireAsync(replaced);
                }
                catch (IOException)
                {
                    // Somebody may be writing it: the next handshake tries again.
                }
            }

            return _shown;
        }
    }

    /// <summary>Once the current certificate has ended, the next one is shown, whoever trusts it yet.</summary>
    private (string File, DateTime Written) Source(bool hasEnded)
    {
        string file = Path.Combine(hasEnded && Folder.Renewal.IsUnderWay ? Folder.Renewal.Next : Folder.Root, _name);
        return (file, File.GetLastWriteTimeUtc(file + TlsFiles.CertificateEnding));
    }

    private static SslStreamCertificateContext Read(string file) => SslStreamCertificateContext.Create(
        TlsFiles.ReadWithKey(file), additionalCertificates: null, offline: true);

    /// <summary>Read for each handshake: a node that was trusted a moment ago is let in.</summary>
    private X509ChainPolicy Policy()
    {
        X509ChainPolicy policy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(Folder.Anchors());
        return policy;
    }
}
