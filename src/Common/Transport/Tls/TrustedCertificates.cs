using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>
/// The certificates of the other nodes, a file each. A node has one; while it is renewed, the one before it as well.
/// </summary>
internal sealed class TrustedCertificates(string folder)
{
    private const string Before = ".before" + TlsFiles.CertificateEnding;

    /// <summary>All files, by name.</summary>
    internal IReadOnlyList<string> Files => !Directory.Exists(folder) ? [] :
        [.. Directory.EnumerateFiles(folder, "*" + TlsFiles.CertificateEnding).Order(StringComparer.Ordinal)];

    /// <summary>
    /// Trusts it in the place of all others of its node, but for the one that it says it renews.
    /// </summary>
    internal void Trust(X509Certificate2 certificate, NodeName node, bool alone)
    {
        TlsFiles.CreateFolder(folder);
        string own = Path.Combine(folder, node.Value + TlsFiles.CertificateEnding);
        string before = Path.Combine(folder, node.Value + Before);
        List<string> superseded = FilesOf(node);
        string? renewed = alone ? null : superseded.Find(
            file => CertificateRenewal.Renews(certificate, TlsFiles.ReadCertificate(file)));
        if (renewed is not null && renewed != before)
        {
            TlsFiles.WriteCertificate(before, Pem(TlsFiles.ReadCertificate(renewed)));
        }

        TlsFiles.WriteCertificate(own, Pem(certificate));
        superseded.Remove(own);
        if (renewed is not null)
        {
            superseded.Remove(before);
        }

        Delete(superseded);
    }

    /// <summary>False: it was not trusted.</summary>
    internal bool Distrust(NodeName node)
    {
        List<string> files = FilesOf(node);
        Delete(files);
        return files.Count > 0;
    }

    private static string Pem(X509Certificate2 certificate) => certificate.ExportCertificatePem() + "\n";

    private static void Delete(IEnumerable<string> files)
    {
        foreach (string file in files)
        {
            TlsFiles.Do(file, () => File.Delete(file));
        }
    }

    /// <summary>Those that bear its name, and those that somebody has put there under another.</summary>
    private List<string> FilesOf(NodeName node) => [.. Files.Where(file =>
        Path.GetFileName(file) == node.Value + TlsFiles.CertificateEnding
        || Path.GetFileName(file) == node.Value + Before || IsOf(node, file))];

    private static bool IsOf(NodeName node, string file)
    {
        try
        {
            using X509Certificate2 certificate = TlsFiles.ReadCertificate(file);
            return TlsFolder.SubjectOf(certificate) == node;
        }
        catch (IOException)
        {
            return false; // of nobody, then
        }
    }
}
