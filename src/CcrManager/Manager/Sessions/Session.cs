using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Health;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Operator;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.CcrManager.Sessions;

/// <summary>
/// One connection on the manager's own socket: a Client, a Server, the Location Server or an operator.
/// </summary>
internal sealed class Session(SessionId id, FramedConnection connection, long openedAt, ListPager lists)
{
    private readonly Dictionary<long, long> _leases = []; // the end of each block, by its first counter
    private int _down;

    /// <summary>How the host numbers it.</summary>
    public SessionId Id { get; } = id;

    public FramedConnection Connection { get; } = connection;

    /// <summary>Its share of the lanes' inboxes.</summary>
    public Inflow Inflow { get; } = new(ManagerLimits.SessionInputsMax, ManagerLimits.InputOctetsMax);

    /// <summary>When it connected, a timestamp of the manager's clock.</summary>
    public long OpenedAt { get; } = openedAt;

    /// <summary>Which place it takes; changed by <see cref="SessionTable"/> alone.</summary>
    public SessionPlace Place { get; set; }

    /// <summary>How it is given long lists.</summary>
    public ListPager Lists { get; } = lists;

    /// <summary>What it is, once it has said hello.</summary>
    public SessionRole? Role { get; set; }

    /// <summary>What it calls itself, for people.</summary>
    public string Program { get; set; } = "";

    /// <summary>Told last of how far the manager's log has come; null: it does not follow the log.</summary>
    public FollowedLog? Log { get; set; }

    /// <summary>True once a Client has opened an action: it has left the transaction wait queue.</summary>
    public bool HasOpened { get; set; }

    /// <summary>True once a Client has asked for identifiers, with which it begins actions by itself.</summary>
    public bool HasLeased { get; private set; }

    /// <summary>Null unless it has offered to answer questions about its health.</summary>
    public SessionHealth? Health { get; set; }

    /// <inheritdoc cref="Hello.ReportsWaits"/>
    public bool ReportsWaits { get; set; }

    /// <summary>Null unless it is a Server that has offered to report its locks.</summary>
    public PeerQuestions<OpenView>? Locks { get; set; }

    /// <summary>The user of its process, as the system reports it. Null if the system does not.</summary>
    public string? User => field ??= Connection.PeerUserId is { } user ? Accounts.NameOfUser(user) : null;

    /// <summary>True when one more lease is allowed, after those that the request gives back.</summary>
    public bool TryLease(LeaseActions request)
    {
        HasLeased = true;
        foreach ((long first, long end) in _leases)
        {
            if (end <= request.Lowest || request.Kept?.Contains(first) == false)
            {
                _leases.Remove(first);
            }
        }

        return request.Count > 0 && _leases.Count < Limits.LeasesPerSessionMax;
    }

    /// <summary>Identifiers were leased to it. On the receiving thread, as all that a session says.</summary>
    public void Leased(long first, int count) => _leases.Add(first, first + count);

    /// <summary>True when the lanes were told that it is gone: nothing of it is taken any more.</summary>
    public bool IsDown => Volatile.Read(ref _down) != 0;

    /// <summary>True for the first who says that the session is gone.</summary>
    public bool TrySetDown() => Interlocked.Exchange(ref _down, 1) == 0;

    /// <summary>Sends a message at once.</summary>
    public void Send(SessionMessage message)
    {
        Connection.Send(message);
        Connection.Flush();
    }

    /// <summary>Refuses one request.</summary>
    public void Refuse(long reference, RefusalCode code, string text) =>
        Send(new RequestRefused(reference, new Refusal(code, text)));

    /// <summary>For people: "operator 'ccrctl 0.1' on unix:... (uid 1000, pid 99)".</summary>
    public override string ToString() =>
        $"{(Role is { } role ? role.ToString().ToLowerInvariant() : "session")} '{Printable.Of(Program)}' on "
            + $"{Connection.Description}";
}
