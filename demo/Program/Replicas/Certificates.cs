using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Ccr.Demo;

/// <summary>Plays cert-manager: one authority, and for each application a directory like a mounted secret.</summary>
internal static class Certificates
{
    private const string ServerAuth = "1.3.6.1.5.5.7.3.1", ClientAuth = "1.3.6.1.5.5.7.3.2";

    internal static void Write(string parent, params string[] applications)
    {
        DateTimeOffset from = DateTimeOffset.UtcNow.AddHours(-1), until = from.AddDays(90);
        using ECDsa authorityKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest root = new("CN=demo authority", authorityKey, HashAlgorithmName.SHA256);
        root.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using X509Certificate2 authority = root.CreateSelfSigned(from, until);
        foreach (string application in applications)
        {
            using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            CertificateRequest request = new($"CN={application}", key, HashAlgorithmName.SHA256);
            SubjectAlternativeNameBuilder names = new();
            names.AddDnsName(application);
            request.CertificateExtensions.Add(names.Build());
            request.CertificateExtensions.Add(
                new X509EnhancedKeyUsageExtension([new Oid(ServerAuth), new Oid(ClientAuth)], critical: false));
            using X509Certificate2 issued = request.Create(authority, from, until, RandomNumberGenerator.GetBytes(8));
            string directory = Directory.CreateDirectory(Path.Combine(parent, application)).FullName;
            File.WriteAllText(Path.Combine(directory, "tls.crt"), issued.ExportCertificatePem());
            File.WriteAllText(Path.Combine(directory, "tls.key"), key.ExportPkcs8PrivateKeyPem());
            File.WriteAllText(Path.Combine(directory, "ca.crt"), authority.ExportCertificatePem());
        }
    }
}
