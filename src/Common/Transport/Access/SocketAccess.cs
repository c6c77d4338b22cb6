using Ccr.Protocol.Messages;

namespace Ccr.Transport;

/// <summary>
/// The rights of those who connect to a node's sockets, by the user and the groups that the kernel tells.
/// </summary>
internal sealed class SocketAccess
{
    private readonly AccessRules _rules;

    private SocketAccess(AccessRules rules) => _rules = rules;

    /// <summary>The sockets' group (<see cref="FrameListenerOptions.GroupId"/>).</summary>
    public int? GroupId => _rules.Group;

    /// <summary>Reads the options, and asks the system for the numbers of the names in them.</summary>
    /// <exception cref="FormatException">They cannot be; the message says what to do.</exception>
    public static SocketAccess Of(AccessOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return new SocketAccess(AccessRules.Read(options, Accounts.UserId, Accounts.GroupId));
    }

    /// <summary>
    /// Why the process at the other end may not do this; null: it may. Who has shown a certificate in the place of a
    /// user, or is on a system that does not tell who connects, is not asked for one.
    /// </summary>
    public Refusal? Objection(FramedConnection connection, Rights needed)
    {
        ArgumentNullException.ThrowIfNull(connection);
        return connection.PeerUserId is not { } user || (_rules.Of(user, connection.PeerGroupIds()) & needed) == needed
            ? null
            : new Refusal(RefusalCode.NotPermitted, AccessRules.Message(Accounts.NameOfUser(user), needed));
    }

    /// <summary>Why a user may not connect to a port of the loopback, a sentence; null: he may.</summary>
    internal string? ObjectionAtPort(SocketOwner owner, Rights needed) =>
        _rules.Of(owner.UserId, []).HasFlag(needed) // the services' own, most often: no account is looked up
        || _rules.Of(owner.UserId, owner.GroupIds()).HasFlag(needed)
            ? null
            : AccessRules.MessageAtPort(Accounts.NameOfUser(owner.UserId), needed);
}
