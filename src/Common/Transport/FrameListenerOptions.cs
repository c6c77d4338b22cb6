namespace Ccr.Transport;

/// <summary>How a listener treats those who connect.</summary>
internal sealed record FrameListenerOptions
{
    /// <summary>Connections at a time; one more is closed at once, with a line in the log.</summary>
    public int ConnectionsMax { get; init; } = TransportLimits.ConnectionsMax;

    /// <summary>
    /// The group of a Unix socket: its members may connect (mode 0660), and <see cref="SocketAccess"/> says what each
    /// of them may do. Null: this process's own user and root alone (0600).
    /// </summary>
    public int? GroupId { get; init; }

    /// <summary>
    /// True: connections from within this process to the Unix socket go past it, from memory to memory
    /// (<see cref="FrameDialer.DialAsync"/>).
    /// </summary>
    public bool TakesOwnProcess { get; init; }

    /// <summary>True: the Unix socket is not created, and only this process can connect to its path.</summary>
    public bool OwnProcessOnly { get; init; }

    /// <summary>
    /// Over TCP: what is shown to those who connect, and whom of them to trust. Null: no TLS, and so nobody but this
    /// machine may connect, and of its users those alone who may by <see cref="Access"/> (SEM-23).
    /// </summary>
    public NodeCredentials? Credentials { get; init; }

    /// <summary>
    /// Who may connect over TCP where there are no <see cref="Credentials"/>: for a node of another user the right
    /// Serve, for an application Begin. Null: this process's own user and root alone.
    /// </summary>
    public SocketAccess? Access { get; init; }

    /// <summary>True: applications on trusted nodes are let in as well as the nodes' own services.</summary>
    public bool ApplicationsToo { get; init; }

    /// <summary>
    /// The name or address under which others reach this machine; null: the one that is listened on.
    /// </summary>
    public string? Host { get; init; }

    /// <summary>The port under which others reach this listener; 0: the one that is listened on.</summary>
    public int AnnouncedPort { get; init; }

    /// <summary>The limits of each connection.</summary>
    public FramedConnectionOptions Connection { get; init; } = new();

    /// <summary>
    /// Takes a line about a connection that was turned away or an accept that failed: one at once, the others together
    /// every five minutes. Nothing is left in it that commands a terminal.
    /// </summary>
    public Action<string>? Log { get; init; }

    /// <summary>The clock of the pause after a failed accept.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;
}
