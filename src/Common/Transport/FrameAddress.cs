using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Ccr.Protocol;

namespace Ccr.Transport;

/// <summary>Where a listener is: "unix:PATH" or "tcp:HOST:PORT" (an IPv6 host in brackets).</summary>
internal sealed record FrameAddress
{
    private FrameAddress(string? path, string? host, int port)
    {
        Path = path;
        Host = host;
        Port = port;
    }

    /// <summary>The path of a Unix socket, or null.</summary>
    public string? Path { get; }

    /// <summary>The host of a TCP address, or null.</summary>
    public string? Host { get; }

    /// <summary>The TCP port; 0 lets the system choose where a listener is started.</summary>
    public int Port { get; }

    /// <summary>True for "unix:PATH".</summary>
    [MemberNotNullWhen(true, nameof(Path))]
    [MemberNotNullWhen(false, nameof(Host))]
    public bool IsUnix => Path is not null;

    /// <summary>Reads an address.</summary>
    /// <exception cref="FormatException">It is none; the message says what one looks like.</exception>
    public static FrameAddress Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (text.StartsWith("unix:", StringComparison.Ordinal))
        {
            return ParseUnix(text["unix:".Length..]);
        }

        if (text.StartsWith("tcp:", StringComparison.Ordinal) && text.LastIndexOf(':') is int colon and > 4)
        {
            string host = text[4..colon].Trim('[', ']');
            bool isPort = int.TryParse(
                text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port);
            if (host.Length > 0 && isPort && port <= IPEndPoint.MaxPort)
            {
                return new FrameAddress(null, host, port);
            }
        }

        throw new FormatException($"'{text}' is not a valid address: write unix:PATH or tcp:HOST:PORT.");
    }

    /// <summary>A TCP address.</summary>
    public static FrameAddress Tcp(string host, int port) => new(null, host, port);

    /// <summary>The address of the host where it is given as a number, or as "localhost"; else null.</summary>
    public IPAddress? LiteralHost => "localhost".Equals(Host, StringComparison.OrdinalIgnoreCase) ? IPAddress.Loopback
        : IPAddress.TryParse(Host, out IPAddress? literal) ? literal : null;

    /// <summary>
    /// Why a service may not listen here for other nodes, in a sentence that says what to do; null: it may (SEM-23).
    /// </summary>
    /// <param name="hasCertificates">The node can prove who it is, and speaks TLS.</param>
    /// <param name="announced">The host that others are told; null: the one that is listened on.</param>
    public string? ListeningComplaint(bool hasCertificates, string? announced)
    {
        if (LiteralHost is not { } host)
        {
            return $"Cannot listen on {this}: use an IP address of this machine, and set the name that other nodes use "
                + "as the host.";
        }

        if (!hasCertificates && !IPAddress.IsLoopback(host))
        {
            return $"Will not listen on {this}: without certificates, traffic is neither encrypted nor authenticated. "
                + "Create them with 'ccrctl node init NAME', or listen on 127.0.0.1 or [::1].";
        }

        return announced is null && (host.Equals(IPAddress.Any) || host.Equals(IPAddress.IPv6Any))
            ? $"Other nodes cannot connect to {Host}: set this machine's name or address with --host."
            : null;
    }

    /// <summary>The address as it is written.</summary>
    public override string ToString() => IsUnix ? $"unix:{Path}"
        : Host.Contains(':', StringComparison.Ordinal) ? $"tcp:[{Host}]:{Port}" : $"tcp:{Host}:{Port}";

    /// <summary>Reads a service's setting Listen, which is HOST:PORT without a prefix.</summary>
    /// <exception cref="FormatException">It is not valid.</exception>
    internal static FrameAddress ParseListen(string listen)
    {
        try
        {
            return Parse("tcp:" + listen);
        }
        catch (FormatException)
        {
            throw new FormatException(
                $"'{listen}' is not a valid listen address: write HOST:PORT, for example 127.0.0.1:7001.");
        }
    }

    /// <summary>The end points to try, in order.</summary>
    internal async ValueTask<IReadOnlyList<EndPoint>> ResolveAsync(CancellationToken cancellation)
    {
        if (IsUnix)
        {
            return [new UnixDomainSocketEndPoint(Path)];
        }

        if (IPAddress.TryParse(Host, out IPAddress? literal))
        {
            return [new IPEndPoint(literal, Port)];
        }

        IPAddress[] addresses = await Dns.GetHostAddressesAsync(Host, cancellation).ConfigureAwait(false);
        return [.. addresses.Select(a => new IPEndPoint(a, Port))];
    }

    private static FrameAddress ParseUnix(string path)
    {
        int octets = Encoding.UTF8.GetByteCount(path);
        if (octets == 0)
        {
            throw new FormatException("'unix:' needs a socket path: write unix:PATH.");
        }

        // Windows has no limit of its own, but the address has to fit into a message.
        int most = Platform.IsWindows ? Limits.AddressOctetsMax - "unix:".Length
            : Platform.IsLinux ? TransportLimits.UnixPathOctetsMax
            : TransportLimits.PortablePathOctetsMax;
        if (octets > most)
        {
            throw new FormatException(
                $"The socket path '{path}' has {octets} bytes; the system allows {most}. Choose a data directory with "
                + "a shorter path.");
        }

        return new FrameAddress(path, null, 0);
    }
}
