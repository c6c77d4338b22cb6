namespace Ccr.Transport;

/// <summary>The limits of the transport, in one place.</summary>
internal static class TransportLimits
{
    /// <summary>Octets that may wait to be sent on one connection.</summary>
    public const int OutOctetsMax = 8 << 20;

    /// <summary>Octets of a receive buffer to begin with.</summary>
    public const int ReceiveBufferOctets = 16 << 10;

    /// <summary>A receive buffer that had to grow past this is given back when it is empty.</summary>
    public const int ReceiveBufferKeptOctets = 128 << 10;

    /// <summary>An out buffer that had to grow past this is given back when it is empty.</summary>
    public const int OutBufferKeptOctets = 256 << 10;

    /// <summary>Octets that are kept for a peer in the same process, in one direction.</summary>
    public const int MemoryOctetsMax = 256 << 10;

    /// <summary>Octets of a Unix socket's path (sun_path less its terminator).</summary>
    public const int UnixPathOctetsMax = 107;

    /// <summary>The same on macOS and BSD.</summary>
    internal const int PortablePathOctetsMax = 103;

    /// <summary>Connections of one listener at a time.</summary>
    public const int ConnectionsMax = 10_000;

    /// <summary>Connections that the kernel keeps before they are accepted.</summary>
    public const int Backlog = 512;

    /// <summary>How long a listener waits after a failed accept (no descriptors left) before the next.</summary>
    public const int AcceptPauseMs = 50;

    /// <summary>How long it is waited for a free place where a named pipe of Windows has none.</summary>
    internal static readonly TimeSpan PipeWaitMax = TimeSpan.FromSeconds(5);

    /// <summary>The pause before it is tried again.</summary>
    internal static readonly TimeSpan PipePause = TimeSpan.FromMilliseconds(5);

    /// <summary>Clients that can connect to a named pipe at the same moment.</summary>
    internal const int PipePlaces = 8;

    /// <summary>How long a closed pipe is kept for a peer that has not read all yet.</summary>
    internal static readonly TimeSpan LastWordsMax = TimeSpan.FromSeconds(5);

    /// <summary>How long either end of a connection under TLS may take to prove who it is.</summary>
    public static readonly TimeSpan GreetingMax = TimeSpan.FromSeconds(5);

    /// <summary>Connections of one listener that are being asked for their certificates.</summary>
    public const int GreetingsMax = 10_000;

    /// <summary>Of these, from one address: strangers there keep out nobody else.</summary>
    public const int GreetingsPerAddressMax = 1_000;

    /// <summary>How soon the connections of a node end that is not trusted any more.</summary>
    public static readonly TimeSpan TrustJudgedEvery = TimeSpan.FromSeconds(1);

    /// <summary>So long before a certificate ends the log begins to say so, once a day.</summary>
    public static readonly TimeSpan CertificateEndsSoon = TimeSpan.FromDays(60);

    /// <summary>Those who are turned away are logged once in this time, all together: they try on and on.</summary>
    public static readonly TimeSpan SameWordsAfter = TimeSpan.FromMinutes(5);

    /// <summary>A TCP connection that is silent for so long is asked whether its peer is still there.</summary>
    public const int KeepAliveAfterSeconds = 10;

    /// <summary>Seconds between those questions.</summary>
    public const int KeepAliveEverySeconds = 2;

    /// <summary>Questions without an answer until the connection is given up.</summary>
    public const int KeepAliveQuestions = 5;

    /// <summary>How long octets that were sent over TCP may stay unacknowledged: then it is given up too.</summary>
    public const int UnacknowledgedMsMax = 20_000;
}
