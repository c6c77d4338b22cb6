using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Ccr.Resources.Xa;
using Ccr.Sidecar.Hosting;
using Ccr.Sidecar.PostgreSql.Machine;
using Ccr.Sidecar.PostgreSql.Pooled;
using Npgsql;

namespace Ccr.Sidecar;

/// <summary>
/// Where a database's server is, by the sidecar's connection string. It takes neither the password nor the client
/// certificate from there, so an ordinary session has only what its own user can prove.
/// </summary>
internal sealed class ServerAddress
{
    private readonly XaDatabase _database;
    private readonly NpgsqlConnectionStringBuilder _settings;

    /// <param name="database">The database in which branches run.</param>
    /// <param name="replica">The standby for ordinary sessions. Without one, they run beside the branches.</param>
    public ServerAddress(XaDatabase database, ReplicaOptions? replica = null)
    {
        (_database, _settings) = (database, new(database.Source.ConnectionString));
        (Name, IsReplica) = (replica?.Name ?? database.Name, replica is not null);
        User = _settings.Username ?? Environment.GetEnvironmentVariable("PGUSER") ?? Environment.UserName;
        foreach (string key in replica?.Connection.Keys ?? [])
        {
            _settings[key] = replica!.Connection[key];
        }

        (Rules, Routines) = (new(_settings), new(database.Time));
    }

    /// <summary>The name in Ccr:Databases or in Sidecar:Replicas.</summary>
    public string Name { get; }

    /// <summary>The name in Ccr:Databases.</summary>
    public string Primary => _database.Name;

    public bool IsReplica { get; }

    /// <summary>The user that the branches run as.</summary>
    public string User { get; }

    /// <summary>The database's name on its server.</summary>
    public string Database => _settings.Database ?? User;

    public LoginRules Rules { get; }

    public RoutineCatalog Routines { get; }

    /// <summary>Whether the first connection asks for TLS.</summary>
    public bool BeginsWithTls => _settings.SslMode is not (SslMode.Disable or SslMode.Allow);

    /// <summary>Whether the other way is tried, if the server rejects the first.</summary>
    public bool TriesBothWays => _settings.SslMode is SslMode.Allow or SslMode.Prefer;

    /// <summary>The wait for a connection.</summary>
    public TimeSpan Patience =>
        _settings.Timeout > 0 ? TimeSpan.FromSeconds(_settings.Timeout) : Timeout.InfiniteTimeSpan;

    /// <param name="host">A name, an address or the folder of a socket. It may end with its own port.</param>
    /// <param name="port">The port of a host without one.</param>
    public static EndPoint EndPointOf(string host, int port)
    {
        // An IPv6 address with a port is in brackets.
        int colon = host.LastIndexOf(':');
        if (colon > 0 && (host[colon - 1] == ']' || host.IndexOf(':') == colon)
            && ushort.TryParse(host.AsSpan(colon + 1), out ushort own))
        {
            (host, port) = (host[..colon], own);
        }

        return host is ['/' or '@', ..]
            ? new UnixDomainSocketEndPoint($"{(host[0] == '@' ? "\0" + host[1..] : host)}/.s.PGSQL.{port}")
            : new DnsEndPoint(host.Trim('[', ']'), port);
    }

    /// <summary>The server to connect to. Of several hosts, Npgsql chooses the one that it would use itself.</summary>
    public async Task<EndPoint> FindAsync(CancellationToken cancellation)
    {
        (string host, int port) = (_settings.Host!, _settings.Port);
        if (host.Contains(',', StringComparison.Ordinal))
        {
            await using NpgsqlConnection chosen =
                (NpgsqlConnection)await _database.Source.OpenConnectionAsync(cancellation);
            (host, port) = (chosen.Host!, chosen.Port);
        }

        return EndPointOf(host, port);
    }

    /// <summary>Connects with the checks that the connection string asks for.</summary>
    public async Task<Stream> ConnectAsync(EndPoint address, bool asksForTls, CancellationToken stop)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(Patience);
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
            return asksForTls ? await EncryptAsync(stream, host, limit.Token) : stream;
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
            return TriesBothWays ? stream : throw new IOException("The server has no TLS.");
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
