using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Sidecar;

/// <summary>
/// Where a database's server is, by the sidecar's connection string. It takes neither the password nor the client
/// certificate from there, so an ordinary session has only what its own user can prove.
/// </summary>
internal sealed class ServerAddress(XaDatabase database)
{
    private readonly NpgsqlConnectionStringBuilder _settings = new(database.Source.ConnectionString);

    /// <summary>The database's name in Ccr:Databases.</summary>
    public string Name => database.Name;

    /// <summary>The user that the branches run as.</summary>
    public string User => _settings.Username ?? Environment.GetEnvironmentVariable("PGUSER") ?? Environment.UserName;

    /// <summary>The database's name on its server.</summary>
    public string Database => _settings.Database ?? User;

    /// <summary>The server to connect to. Of several hosts, Npgsql chooses the one that it would use itself.</summary>
    public async Task<EndPoint> FindAsync(CancellationToken cancellation)
    {
        (string host, int port) = (_settings.Host!, _settings.Port);
        if (host.Contains(',', StringComparison.Ordinal))
        {
            await using NpgsqlConnection chosen =
                (NpgsqlConnection)await database.Source.OpenConnectionAsync(cancellation);
            (host, port) = (chosen.Host!, chosen.Port);
        }

        return host is ['/' or '@', ..]
            ? new UnixDomainSocketEndPoint($"{(host[0] == '@' ? "\0" + host[1..] : host)}/.s.PGSQL.{port}")
            : host.Split(':') is [string name, string own] && int.TryParse(own, out int number)
                ? new DnsEndPoint(name, number)
            : new DnsEndPoint(host, port);
    }

    /// <summary>Connects with the encryption and the checks that the connection string asks for.</summary>
    public async Task<Stream> ConnectAsync(EndPoint address, CancellationToken stop)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(_settings.Timeout > 0 ? TimeSpan.FromSeconds(_settings.Timeout) : Timeout.InfiniteTimeSpan);
        Socket socket = address is DnsEndPoint
            ? new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true }
            : new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(address, limit.Token);
            NetworkStream stream = new(socket, ownsSocket: true);
            if (address is not DnsEndPoint { Host: var host })
            {
                return stream;
            }

            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            return _settings.SslMode is SslMode.Disable or SslMode.Allow
                ? stream
                : await EncryptAsync(stream, host, limit.Token);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task<Stream> EncryptAsync(NetworkStream stream, string host, CancellationToken cancellation)
    {
        byte[] answer = new byte[1];
        await stream.WriteAsync(StartupMessage.TlsRequest, cancellation);
        await stream.ReadExactlyAsync(answer, cancellation);
        if (answer[0] != 'S')
        {
            return _settings.SslMode == SslMode.Prefer ? stream : throw new IOException("The server has no TLS.");
        }

        SslPolicyErrors ignored = _settings.SslMode switch
        {
            SslMode.VerifyFull => SslPolicyErrors.None,
            SslMode.VerifyCA => SslPolicyErrors.RemoteCertificateNameMismatch,
            _ => ~SslPolicyErrors.None,
        };
        SslStream encrypted = new(stream);
        await encrypted.AuthenticateAsClientAsync(
            new()
            {
                TargetHost = host,
                CertificateChainPolicy = TrustedRoots(),
                RemoteCertificateValidationCallback = (_, _, _, errors) => (errors & ~ignored) == 0,
            },
            cancellation);
        return encrypted;
    }

    /// <summary>The roots that Npgsql would trust. Without any, they are those of the system.</summary>
    private X509ChainPolicy TrustedRoots()
    {
        X509ChainPolicy policy = new()
        {
            RevocationMode =
                _settings.CheckCertificateRevocation ? X509RevocationMode.Online : X509RevocationMode.NoCheck,
        };
        string usual = Path.Combine(
            Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".postgresql", "root.crt");
        if (_settings.SslMode >= SslMode.VerifyCA && (_settings.RootCertificate
            ?? Environment.GetEnvironmentVariable("PGSSLROOTCERT") ?? (File.Exists(usual) ? usual : null)) is { } file)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.ImportFromPemFile(file);
        }

        return policy;
    }
}
