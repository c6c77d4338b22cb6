namespace Ccr.Sidecar;

/// <summary>The limits that docs/sidecar/programs.md states.</summary>
internal static class SidecarLimits
{
    /// <summary>The connections of each port, and of the control socket.</summary>
    public const int Connections = 1_000;

    /// <summary>The running requests without a transaction. They leave the other connections to transactions.</summary>
    public const int PassedRequests = 900;

    /// <summary>The drivers' connections with an ordinary user. They leave the others to tokens and cancels.</summary>
    public const int PooledConnections = 900;

    /// <summary>
    /// The program's transactions that run at once, without Maximum Pool Size. Three databases, each also with a pool
    /// of ten in its program, then fit into PostgreSQL's default of 100 connections.
    /// </summary>
    public const int Running = 16;

    /// <summary>The tokens whose outcomes are remembered after the end of their work.</summary>
    public const int EndedTokens = 20_000;

    public const int LineBytes = 4_096;

    /// <summary>A driver's message with SQL, which is scanned whole. Parameters and rows have no limit.</summary>
    public const int SqlBytes = 64 << 20;

    /// <summary>A startup message, and the names in any other message. PostgreSQL has the same limit.</summary>
    public const int ShortMessageBytes = 10_000;

    /// <summary>The named statements and portals of a driver's connection.</summary>
    public const int Names = 10_000;

    /// <summary>An HTTP body in a transaction.</summary>
    public const int BodyBytes = 32 << 20;

    /// <summary>The first line of an HTTP request, and its headers.</summary>
    public const int HeadBytes = 64 << 10;

    /// <summary>The same for a call, which only the program can send.</summary>
    public const int CallHeadBytes = 1 << 20;

    /// <summary>The number of a request's headers.</summary>
    public const int Headers = 1_000;

    /// <summary>How long a server that has begun to respond may leave the request unread.</summary>
    public static readonly TimeSpan UnreadRequest = TimeSpan.FromSeconds(30);

    /// <summary>The wait for the outcome after the timeout. The timer of .NET can be a second late.</summary>
    public static readonly TimeSpan Overdue = TimeSpan.FromMilliseconds(1_500);

    /// <summary>The wait for the first line or message of a connection.</summary>
    public static readonly TimeSpan Handshake = TimeSpan.FromSeconds(10);

    /// <summary>How long a transaction counts as one of those that run at once.</summary>
    public static readonly TimeSpan Place = TimeSpan.FromSeconds(5);

    /// <summary>The wait for another connection of the transaction that is idle.</summary>
    public static readonly TimeSpan Turn = TimeSpan.FromSeconds(5);

    /// <summary>The wait at a response or a commit for statements, calls and BEGINs that have not ended.</summary>
    public static readonly TimeSpan BegunWork = TimeSpan.FromSeconds(5);

    /// <summary>How long a token's outcome is remembered after the end of its work.</summary>
    public static readonly TimeSpan EndedToken = TimeSpan.FromMinutes(15);

    /// <summary>The wait for a statement that still runs when the work ends.</summary>
    public static readonly TimeSpan LastStatement = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a connection stays open after its transaction.</summary>
    public static readonly TimeSpan KeptConnection = TimeSpan.FromSeconds(60);

    /// <summary>The wait for open transactions at a stop.</summary>
    public static readonly TimeSpan Stop = TimeSpan.FromSeconds(20);
}
