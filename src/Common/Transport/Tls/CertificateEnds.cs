using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>Says which certificates end soon, before anybody is turned away for it.</summary>
internal static class CertificateEnds
{
    /// <summary>A sentence for each that ends within <see cref="TransportLimits.CertificateEndsSoon"/>.</summary>
    /// <exception cref="IOException">One cannot be read; the message is a sentence.</exception>
    public static IReadOnlyList<string> Warnings(TlsFolder folder, DateTimeOffset now) =>
        [.. Of(folder, now).Select(one => one.Warning).OfType<string>()];

    /// <summary>The node's own certificate, and those that it trusts.</summary>
    internal static List<(string Name, DateTimeOffset End, string? Warning)> Of(TlsFolder folder, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(folder);
        List<(string, DateTimeOffset, string?)> all = [];
        if (folder.Exists)
        {
            using X509Certificate2 own = TlsFiles.ReadCertificate(folder.NodeCertificate);
            all.Add(Of(own, now, folder.Renewal.IsUnderWay
                ? "when all other nodes trust the next one, switch to it: ccrctl node renew --activate"
                : "'ccrctl node renew' creates the next one"));
        }

        // Of a node that is renewed, the one that ends last counts.
        foreach (X509Certificate2 last in folder.TrustedNodes().GroupBy(TlsFolder.SubjectOf)
            .Select(node => node.MaxBy(one => one.NotAfter)!))
        {
            string advice = $"trust the next one, which 'ccrctl node renew' creates at {TlsFolder.SubjectOf(last)}";
            all.Add(Of(last, now, advice));
        }

        return all;
    }

    /// <summary>The clients of the HTTP port. That port itself reports a file that cannot be read.</summary>
    internal static IEnumerable<(string Name, DateTimeOffset End, string? Warning)> OfMonitors(
        TlsFolder folder, DateTimeOffset now)
    {
        X509Certificate2Collection all = [];
        string path = Path.Combine(folder.Root, "monitors.crt");
        try
        {
            all.ImportFromPem(File.Exists(path) ? NodeFiles.ReadText(path) : "");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return [];
        }

        return
            from one in all
            group one by one.Subject into same
            let end = (DateTimeOffset)same.Max(one => one.NotAfter).ToUniversalTime()
            select (same.Key, end, end - now < TransportLimits.CertificateEndsSoon
                ? $"The certificate {same.Key} in {path} is valid until {end:u}. Replace or remove it."
                : null);
    }

    private static (string, DateTimeOffset, string?) Of(X509Certificate2 one, DateTimeOffset now, string advice)
    {
        NodeName? node = TlsFolder.SubjectOf(one);
        DateTimeOffset end = one.NotAfter.ToUniversalTime();
        return ($"{node}", end, end - now < TransportLimits.CertificateEndsSoon
            ? $"The certificate of {node} {(end < now ? "has ended" : "ends")} on {end:yyyy-MM-dd}: {advice}."
            : null);
    }
}
