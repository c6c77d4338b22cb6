using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>
/// The folder of a node's certificates. Making one touches nothing. "node" is the node itself, its services show it;
/// "application" is shown by applications on the node, and is issued by "node"; "trusted" holds the certificates of the
/// other nodes, a file each; "next" what <see cref="CertificateRenewal"/> has made.
/// </summary>
internal sealed class TlsFolder(string path)
{
    /// <summary>The folder.</summary>
    public string Root { get; } = Path.GetFullPath(path);

    /// <summary>The certificate that other nodes have to trust: not a secret.</summary>
    public string NodeCertificate => Path.Combine(Root, "node" + TlsFiles.CertificateEnding);

    /// <summary>True where the node has certificates: then it speaks TLS with every other node.</summary>
    public bool Exists => File.Exists(NodeCertificate);

    /// <summary>True where it has the files of an <see cref="ApplicationCertificate"/> instead.</summary>
    public bool IsShared => !Exists && File.Exists(Path.Combine(Root, "tls.crt"));

    /// <summary>True in a program under ARTEMIS, whose launcher covers the folder (launcher/secrets.c).</summary>
    public bool IsHidden => Platform.IsLinux && Directory.Exists(Root)
        && File.GetUnixFileMode(Root) == UnixFileMode.None
        && File.ReadAllText("/proc/self/mountinfo").Contains(" - tmpfs hidden ", StringComparison.Ordinal);

    /// <summary>How this node's certificates are renewed.</summary>
    public CertificateRenewal Renewal => new(this);

    private TrustedCertificates Trusted => new(Path.Combine(Root, "trusted"));

    /// <summary>Makes the node's certificates; the others have to trust the new one.</summary>
    /// <param name="node">Its name, the subject (SEM-23).</param>
    /// <param name="group">
    /// Members of this group, by name or number, may run applications that reach other nodes; null: the node's user.
    /// </param>
    /// <param name="now">The date from which they are valid.</param>
    /// <exception cref="IOException">
    /// There are some already, or they cannot be written; the message is a sentence.
    /// </exception>
    public void Create(NodeName node, string? group, DateTimeOffset now)
    {
        if (IsShared)
        {
            throw new IOException($"This node already has a shared certificate, tls.crt in '{Root}'.");
        }

        if (Exists)
        {
            throw new IOException(
                $"A certificate already exists, {NodeCertificate}, and other nodes may trust it: 'ccrctl node renew' "
                + $"creates the next one. If its key is compromised, move the directory '{Root}' away, and start "
                + "again.");
        }

        int? members = group is null ? null : Accounts.GroupId(group)
            ?? throw new IOException($"There is no group '{group}' on this machine.");
        (Certificate own, Certificate application) = CertificateMaker.Make(node, now);
        TlsFiles.CreateFolder(Root);
        TlsFiles.CreateFolder(Path.Combine(Root, "trusted"));
        Write(Root, own, application, members);
    }

    /// <summary>Trusts another node from now on; running services need not be started again.</summary>
    /// <param name="file">The node.crt of that node.</param>
    /// <returns>The certificate; its subject is the node.</returns>
    /// <exception cref="IOException">It is none, or cannot be read or written; the message is a sentence.</exception>
    public X509Certificate2 Trust(string file) => Trust(file, alone: false);

    /// <inheritdoc cref="Trust(string)"/>
    /// <param name="file">The node.crt of that node.</param>
    /// <param name="alone">
    /// True: the certificate that this one renews is not trusted any more. Others of that node never are.
    /// </param>
    public X509Certificate2 Trust(string file, bool alone)
    {
        X509Certificate2 certificate = TlsFiles.ReadCertificate(file);
        NodeName node = SubjectOf(certificate) ?? throw new IOException(
            $"The subject of '{file}' is '{Printable.Of(certificate.Subject)}', which is not a node name: use the "
            + "node.crt that 'node init' created.");
        if (CertificateMaker.IsOfApplications(certificate))
        {
            throw new IOException(
                $"'{file}' is the certificate of the applications on {node}, not of the node: use the node.crt from "
                + "the same directory.");
        }

        TlsFiles.CreateFolder(Root);
        Trusted.Trust(certificate, node, alone);
        return certificate;
    }

    /// <summary>Trusts a node no more: its connections end. False: it was not trusted.</summary>
    /// <exception cref="IOException">It cannot be written; the message is a sentence.</exception>
    public bool Distrust(NodeName node) => Trusted.Distrust(node);

    /// <summary>
    /// The certificates of the other nodes that are trusted now, by name. One that is renewed may stand there twice.
    /// </summary>
    public X509Certificate2[] TrustedNodes() => [.. Trusted.Files.Select(TlsFiles.ReadCertificate)];

    /// <summary>The node that a certificate names as its subject; null: it is no node's.</summary>
    public static NodeName? SubjectOf(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        string name = certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
        return NodeName.TryParse(name, out NodeName node) ? node : null;
    }

    /// <summary>What people compare: the SHA-256 of a certificate.</summary>
    public static string Fingerprint(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        return Convert.ToHexStringLower(certificate.GetCertHash(HashAlgorithmName.SHA256));
    }

    /// <summary>The certificate "node" is written last, for it says that all is there.</summary>
    internal static void Write(string folder, Certificate own, Certificate application, int? group)
    {
        foreach ((string name, Certificate one, int? readers) in
            new[] { ("application", application, group), ("node", own, null) })
        {
            string file = Path.Combine(folder, name);
            TlsFiles.WriteKey(file + TlsFiles.KeyEnding, one.KeyPem, readers);
            TlsFiles.WriteCertificate(file + TlsFiles.CertificateEnding, one.CertificatePem);
        }
    }

    /// <summary>A certificate with its key: "node" or "application".</summary>
    internal X509Certificate2 ReadOwn(string name) => TlsFiles.ReadWithKey(Path.Combine(Root, name));

    /// <summary>
    /// All from which whoever connects may descend: the nodes that are trusted, and this one. A file that is none of a
    /// certificate keeps out nobody but its own node.
    /// </summary>
    internal X509Certificate2[] Anchors()
    {
        List<X509Certificate2> anchors = [];
        foreach (string file in (string[])[.. Trusted.Files, NodeCertificate, Renewal.NextCertificate])
        {
            try
            {
                anchors.Add(TlsFiles.ReadCertificate(file));
            }
            catch (IOException)
            {
                // 'ccrctl node certificates' names it, if it is there.
            }
        }

        return [.. anchors];
    }

    /// <summary>Changes with what <see cref="Anchors"/> says.</summary>
    internal string State() => string.Join('\n', Trusted.Files.Append(NodeCertificate).Select(
        file => $"{file} {File.GetLastWriteTimeUtc(file).Ticks}"));
}
