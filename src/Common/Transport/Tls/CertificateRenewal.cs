using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>
/// A node's next certificate. It is made first, and lies in the folder "next" while the other nodes learn to trust it;
/// the node goes on showing the one before it until it is told otherwise, or that one has ended. So trust is never
/// gone.
/// </summary>
internal sealed class CertificateRenewal(TlsFolder folder)
{
    private const string RenewsPrefix = "renews ";
    private const int FingerprintDigits = 32;
    private static readonly string[] s_names = ["application", "node"];

    /// <summary>The next certificate, which other nodes have to trust: not a secret.</summary>
    public string NextCertificate => Path.Combine(Next, "node" + TlsFiles.CertificateEnding);

    /// <summary>True while there is one that is not shown yet.</summary>
    public bool IsUnderWay => File.Exists(NextCertificate);

    internal string Next => Path.Combine(folder.Root, "next");

    /// <summary>Makes the next certificates.</summary>
    /// <exception cref="IOException">There are some already, or none to renew; the message is a sentence.</exception>
    public void Begin(DateTimeOffset now)
    {
        if (!folder.Exists)
        {
            throw new IOException("This node has no certificates to renew: 'ccrctl node init NAME' creates the first.");
        }

        if (IsUnderWay)
        {
            throw new IOException(
                $"The next certificate already exists: {NextCertificate}. When all other nodes trust it, switch to it "
                + "with 'ccrctl node renew --activate'.");
        }

        using X509Certificate2 current = TlsFiles.ReadCertificate(folder.NodeCertificate);
        NodeName node = TlsFolder.SubjectOf(current)
            ?? throw new IOException($"'{folder.NodeCertificate}' is not a node's certificate: move it away, and start "
                + "again.");
        int? group = TlsFiles.GroupOfKey(Path.Combine(folder.Root, "application" + TlsFiles.KeyEnding));
        (Certificate own, Certificate application) = CertificateMaker.Make(node, now, MarkOf(current));
        TlsFiles.CreateFolder(Next);
        TlsFolder.Write(Next, own, application, group);
    }

    /// <summary>Shows the next certificates from now on; running services need not be started again.</summary>
    /// <exception cref="IOException">There are none, or they cannot be written; the message is a sentence.</exception>
    public void Show()
    {
        if (!IsUnderWay)
        {
            throw new IOException("There is no next certificate: 'ccrctl node renew' creates one.");
        }

        // Whenever this ends, each certificate has its key beside it, and the same order finishes it.
        foreach (string name in s_names)
        {
            string here = Path.Combine(folder.Root, name), next = Path.Combine(Next, name);
            string key = NodeFiles.ReadText(next + TlsFiles.KeyEnding);
            int? group = TlsFiles.GroupOfKey(next + TlsFiles.KeyEnding);
            TlsFiles.WriteKey(here + TlsFiles.KeyEnding, key + NodeFiles.ReadText(here + TlsFiles.KeyEnding), group);
            TlsFiles.WriteCertificate(
                here + TlsFiles.CertificateEnding, NodeFiles.ReadText(next + TlsFiles.CertificateEnding));
            TlsFiles.WriteKey(here + TlsFiles.KeyEnding, key, group);
        }

        TlsFiles.Do(Next, () => Directory.Delete(Next, recursive: true));
    }

    /// <summary>True when a certificate says of itself that it takes the place of another one.</summary>
    internal static bool Renews(X509Certificate2 certificate, X509Certificate2 before) =>
        certificate.SubjectName.EnumerateRelativeDistinguishedNames().Any(
            part => !part.HasMultipleElements && part.GetSingleElementValue() == MarkOf(before));

    private static string MarkOf(X509Certificate2 renewed) =>
        RenewsPrefix + TlsFolder.Fingerprint(renewed)[..FingerprintDigits];
}
