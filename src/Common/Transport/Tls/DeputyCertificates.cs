using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>
/// Lets a node of a cluster prove the name of a lost one (SEM-23, ADR 0027). While it is alive, each node issues a
/// certificate with its own name for the public key of each node that it trusts. No private key leaves its machine.
/// </summary>
internal static class DeputyCertificates
{
    private const string Unit = "OU=deputy";

    /// <summary>
    /// Its only purpose. Earlier releases reject it for that, and so never take it for an application.
    /// </summary>
    private const string Purpose = "2.25.230746138551703629463810479256118304217";

    /// <summary>A text that changes when the certificates have to be issued again.</summary>
    public static string StateOf(TlsFolder folder) => folder.Exists ? folder.State() : "";

    /// <summary>The certificates of a node's deputies, as PEM. Empty for a node without certificates.</summary>
    public static string Issue(TlsFolder folder)
    {
        if (!folder.Exists)
        {
            return "";
        }

        using X509Certificate2 own = folder.ReadOwn("node");
        using ECDsa? curve = own.GetECDsaPrivateKey();
        using RSA? rsa = own.GetRSAPrivateKey();
        X509SignatureGenerator signer = curve is null
            ? X509SignatureGenerator.CreateForRSA(rsa!, RSASignaturePadding.Pkcs1)
            : X509SignatureGenerator.CreateForECDsa(curve);
        return string.Join('\n', folder.Anchors().Select(trusted =>
        {
            X500DistinguishedName subject = new($"CN={TlsFolder.SubjectOf(own)}, {Unit}");
            CertificateRequest request = new(subject, trusted.PublicKey, HashAlgorithmName.SHA256);
            request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
            request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(Purpose, null)], false));
            using X509Certificate2 issued = request.Create(
                own.SubjectName, signer, own.NotBefore, own.NotAfter, RandomNumberGenerator.GetBytes(16));
            return issued.ExportCertificatePem();
        }));
    }

    /// <summary>Those of a member's own manager, which accepts deputies. Null without certificates.</summary>
    public static NodeCredentials? CredentialsOf(TlsFolder folder) => NodeCredentials.OfNode(folder)?.InCluster(null);

    /// <summary>Those for the name of a lost node. Null if it has issued none for this node's key.</summary>
    public static NodeCredentials? CredentialsOf(TlsFolder folder, NodeName lost, string issued)
    {
        if (NodeCredentials.OfNode(folder) is not { } credentials)
        {
            return null;
        }

        try
        {
            X509Certificate2Collection all = [];
            all.ImportFromPem(issued);
            using X509Certificate2 own = TlsFiles.ReadCertificate(folder.NodeCertificate);
            return all.FirstOrDefault(one => TlsFolder.SubjectOf(one) == lost && HaveOneKey(one, own)) is { } found
                ? credentials.InCluster(TlsFiles.Usable(X509Certificate2.CreateFromPem(
                    found.ExportCertificatePem(),
                    NodeFiles.ReadText(Path.ChangeExtension(folder.NodeCertificate, TlsFiles.KeyEnding)))))
                : null;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new IOException($"The certificate for the name {lost} cannot be used: {e.Message}", e);
        }
    }

    /// <summary>True for a deputy's certificate whose chain is valid in all but its purpose.</summary>
    internal static bool IsDeputy(X509Chain chain) =>
        chain is { ChainElements.Count: 2, ChainStatus: [{ Status: X509ChainStatusFlags.NotValidForUsage }] }
        && chain.ChainElements[0].Certificate.Subject.Split(", ").Contains(Unit);

    /// <summary>The deputy's own certificate, if that is trusted and valid too.</summary>
    internal static X509Certificate2? OwnerOf(X509Chain chain) => chain.ChainPolicy.CustomTrustStore.FirstOrDefault(
        one => HaveOneKey(one, chain.ChainElements[0].Certificate) && one.NotAfter > DateTime.Now);

    private static bool HaveOneKey(X509Certificate2 one, X509Certificate2 other) =>
        one.PublicKey.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(other.PublicKey.ExportSubjectPublicKeyInfo());
}
