using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Ccr.Transport;

namespace Ccr.CcrManager.Links;

/// <summary>Tells a call that fails because of certificates from a call to a peer that is down.</summary>
internal static class TlsFailure
{
    public static bool IsIn(Exception? error) =>
        error is not null && (error is AuthenticationException || IsIn(error.InnerException));

    public static IOException Of(string message) => new(message, new AuthenticationException());

    /// <summary>True if a port presents a certificate. The certificate is not accepted, and nothing is sent.</summary>
    public static async Task<bool> IsRequiredAtAsync(string address, CancellationToken cancellation)
    {
        bool hasCertificate = false;
        SslClientAuthenticationOptions options = new()
        {
            TargetHost = "",
            CertificateChainPolicy = new()
            {
                RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
            },
            RemoteCertificateValidationCallback = (_, certificate, _, _) =>
            {
                hasCertificate = certificate is not null;
                return false;
            },
        };
        try
        {
            using Socket socket = await FrameDialer.ConnectAsync(address, cancellation).ConfigureAwait(false);
            using NetworkStream stream = new(socket);
            using SslStream tls = new(stream);
            await tls.AuthenticateAsClientAsync(options, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            // Every handshake ends here.
        }

        return hasCertificate;
    }
}
