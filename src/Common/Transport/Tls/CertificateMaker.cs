using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>A certificate and its private key, as text (PEM).</summary>
internal sealed record Certificate(string CertificatePem, string KeyPem);

/// <summary>
/// Makes the two certificates of a node. Its own is signed by itself: other nodes trust it by name and no authority
/// stands between them. It may issue others, which speak for applications on this node.
/// </summary>
internal static class CertificateMaker
{
    private const int ValidYears = 10;
    private const int SerialOctets = 16;
    private const string Applications = "OU=applications";

    /// <summary>Clocks of nodes differ: what was made now is valid at one that is late.</summary>
    private static readonly TimeSpan Late = TimeSpan.FromDays(1);

    /// <param name="node">Its name.</param>
    /// <param name="now">From when on they are valid.</param>
    /// <param name="mark">
    /// Stands in the subject too. Two certificates of a node that are valid side by side need different subjects, or an
    /// application's could be taken for one that the other has issued.
    /// </param>
    internal static (Certificate Node, Certificate Application) Make(
        NodeName node, DateTimeOffset now, string? mark = null)
    {
        DateTimeOffset from = now - Late, until = now.AddYears(ValidYears);
        using ECDsa nodeKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest own = Request(mark is null ? $"CN={node}" : $"CN={node}, OU={mark}", nodeKey, issues: true);
        using X509Certificate2 self = own.CreateSelfSigned(from, until);

        using ECDsa applicationKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest application = Request($"CN={node}, {Applications}", applicationKey, issues: false);
        using X509Certificate2 issued = application.Create(
            self, from, until, RandomNumberGenerator.GetBytes(SerialOctets));
        return (Text(self, nodeKey), Text(issued, applicationKey));
    }

    /// <summary>True for the second of the two. It has its node's name, too.</summary>
    internal static bool IsOfApplications(X509Certificate2 certificate) =>
        certificate.Subject != certificate.Issuer && certificate.Subject.Split(", ").Contains(Applications);

    private static CertificateRequest Request(string subject, ECDsa key, bool issues)
    {
        CertificateRequest request = new(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(
            certificateAuthority: issues, hasPathLengthConstraint: issues, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(
            X509KeyUsageFlags.DigitalSignature | (issues ? X509KeyUsageFlags.KeyCertSign : 0), critical: true));
        return request;
    }

    private static Certificate Text(X509Certificate2 certificate, ECDsa key) =>
        new(certificate.ExportCertificatePem() + "\n", key.ExportPkcs8PrivateKeyPem() + "\n");
}
