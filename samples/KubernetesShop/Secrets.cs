using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace KubernetesShop;

/// <summary>
/// Creates the sample's passwords and certificates in the cluster, so that none is in the repository. Another run keeps
/// the passwords and the authority, and renews the applications' certificates.
/// </summary>
internal static class Secrets
{
    public static async Task CreateAsync(string[] applications)
    {
        Dictionary<string, string> passwords = await KubernetesApi.EnsureSecretAsync(
            "database-passwords",
            ((string[])["POSTGRES_PASSWORD", "SHOP_PASSWORD", "BILLING_PASSWORD"])
                .ToDictionary(name => name, _ => RandomNumberGenerator.GetHexString(32)));
        string Connection(string host, string database, string user) =>
            $"Host={host};Database={database};Username={user};"
            + $"Password={passwords[$"{user.ToUpperInvariant()}_PASSWORD"]};GSS Encryption Mode=Disable";

        // CCR_STORE is for ccrctl.
        await KubernetesApi.EnsureSecretAsync("shop-databases", new()
        {
            ["ConnectionStrings__orders"] = Connection("orders-db", "orders", "shop"),
            ["ConnectionStrings__stock"] = Connection("stock-db", "stock", "shop"),
            ["CCR_STORE"] = Connection("orders-db", "orders", "shop"),
        });
        await KubernetesApi.EnsureSecretAsync("billing-databases", new()
        {
            ["ConnectionStrings__accounts"] = Connection("stock-db", "accounts", "billing"),
            ["CCR_STORE"] = Connection("stock-db", "accounts", "billing"),
        });

        Dictionary<string, string> stored = await KubernetesApi.EnsureSecretAsync("ccr-authority", NewAuthority());
        using X509Certificate2 authority = X509Certificate2.CreateFromPem(stored["tls.crt"], stored["tls.key"]);
        foreach (string application in applications)
        {
            await KubernetesApi.ReplaceSecretAsync($"{application}-ccr", Issue(authority, application));
        }
    }

    private static Dictionary<string, string> NewAuthority()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("O=Ccr sample", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(0));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        using X509Certificate2 made =
            request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(20));
        return new() { ["tls.crt"] = made.ExportCertificatePem(), ["tls.key"] = key.ExportPkcs8PrivateKeyPem() };
    }

    private static Dictionary<string, string> Issue(X509Certificate2 authority, string application)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 made = new CertificateRequest($"CN={application}", key, HashAlgorithmName.SHA256).Create(
            authority, DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddYears(1),
            RandomNumberGenerator.GetBytes(16));
        return new()
        {
            ["tls.crt"] = made.ExportCertificatePem(),
            ["tls.key"] = key.ExportPkcs8PrivateKeyPem(),
            ["ca.crt"] = authority.ExportCertificatePem(),
        };
    }
}
