using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>Says in one handshake who is at the other end, or why it is turned away.</summary>
/// <param name="expected">The node that was called; null: whoever is trusted.</param>
/// <param name="applicationsToo">Applications are let in as well.</param>
internal sealed class PeerValidator(NodeName? expected, bool applicationsToo)
{
    /// <summary>Who it is, once the handshake went well.</summary>
    internal TlsPeer? Peer { get; private set; }

    /// <summary>The fingerprint of the trusted certificate that proves it. A deputy has two, after a space.</summary>
    internal string Anchor { get; private set; } = "";

    /// <summary>Why it was turned away, a sentence; null: it was not.</summary>
    internal string? Objection { get; private set; }

    /// <summary>Only a manager in a cluster can check whether a takeover has happened.</summary>
    internal bool AcceptsDeputies { get; set; }

    /// <summary>A <see cref="RemoteCertificateValidationCallback"/>.</summary>
    internal bool Judge(object sender, X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors)
    {
        bool isTrusted = (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == 0; // no host is looked for
        Objection = shown is not X509Certificate2 certificate || chain is null ? "it presented no certificate"
            : isTrusted || DeputyCertificates.IsDeputy(chain) ? Identify(chain)
            : Distrust(certificate, chain);
        return Objection is null;
    }

    /// <summary>The callback for an <see cref="ApplicationCertificate"/>.</summary>
    /// <param name="pinned">The fingerprint of the only trusted certificate; null: the chain decides.</param>
    internal RemoteCertificateValidationCallback OfApplications(string? pinned) => (_, shown, chain, errors) =>
    {
        Objection = shown is X509Certificate2 certificate && chain is not null
            ? IdentifyApplication(certificate, chain, errors, pinned)
            : "it showed no certificate";
        return Objection is null;
    };

    private string? IdentifyApplication(
        X509Certificate2 certificate, X509Chain chain, SslPolicyErrors errors, string? pinned)
    {
        string[] names = ApplicationCertificate.NamesOf(certificate);
        string who = $"the certificate of '{string.Join(", ", names)}'";
        if (DateTime.Now < certificate.NotBefore || DateTime.Now > certificate.NotAfter)
        {
            return $"{who} is only valid from {certificate.NotBefore.ToUniversalTime():u} "
                + $"to {certificate.NotAfter.ToUniversalTime():u}";
        }

        if (pinned is not null && pinned != TlsFolder.Fingerprint(certificate))
        {
            return $"{who} is not trusted: it differs from tls.crt here, and there is no ca.crt";
        }

        if (pinned is null && (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) != 0)
        {
            return $"{who} is not trusted by ca.crt ({string.Join(", ", chain.ChainStatus.Select(one => one.Status))})";
        }

        if (names.Length == 0)
        {
            return "its certificate names no application";
        }

        TlsPeer peer = new(NodeName.Parse(names[0]), IsApplication: false) { Applications = string.Join(' ', names) };
        if (expected is { } called && !peer.SpeaksFor(called))
        {
            return $"{called} was called, and {who} does not name its application";
        }

        (Peer, Anchor) = (peer, pinned ?? TlsFolder.Fingerprint(chain.ChainElements[^1].Certificate));
        return null;
    }

    /// <summary>The last of the chain was trusted by hand: it alone says which node it is.</summary>
    private string? Identify(X509Chain chain)
    {
        X509Certificate2 trusted = chain.ChainElements[^1].Certificate;
        if (TlsFolder.SubjectOf(trusted) is not { } node)
        {
            return $"its certificate is not for a node, but for '{Printable.Of(trusted.Subject)}'";
        }

        bool isDeputy = DeputyCertificates.IsDeputy(chain);
        X509Certificate2? owner = isDeputy && AcceptsDeputies ? DeputyCertificates.OwnerOf(chain) : null;
        NodeName? deputy = owner is null ? null : TlsFolder.SubjectOf(owner);
        if (isDeputy && deputy is null)
        {
            return $"it is a deputy of {node}, which needs a manager in the cluster that trusts both nodes";
        }

        TlsPeer peer = new(node, IsApplication: chain.ChainElements.Count > 1 && !isDeputy) { Deputy = deputy };
        if (peer.IsApplication && !applicationsToo)
        {
            return $"it is an application on {node}, and only the node itself may connect here";
        }

        if (expected is { } called && called != node)
        {
            return $"expected {called}, but {node} answered";
        }

        Peer = peer;
        Anchor = TlsFolder.Fingerprint(trusted) + (owner is null ? "" : $" {TlsFolder.Fingerprint(owner)}");
        return null;
    }

    private static string Distrust(X509Certificate2 certificate, X509Chain chain)
    {
        string name = certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
        string digits = TlsFolder.Fingerprint(certificate)[..16];
        string who = $"the certificate of '{Printable.Of(name)}' (SHA-256 {digits}..)";
        return chain.ChainStatus.Any(status => status.Status == X509ChainStatusFlags.NotTimeValid)
            ? $"{who} is only valid from {certificate.NotBefore:yyyy-MM-dd} to {certificate.NotAfter:yyyy-MM-dd}"
            : $"{who} is not trusted here: add it with 'ccrctl node trust FILE'";
    }
}
