using Ccr.CcrManager.Links;
using Ccr.CcrManager.Operator;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Sessions;

/// <summary>Where messages of sessions go that concern no lane.</summary>
internal sealed class SessionHandlers
{
    private const int NotesMax = 30; // with all that a text may have, what a part of a list leaves of a frame

    private readonly LinkTable _links;
    private readonly OperatorHandler _operators;
    private IDatabaseDesk? _databases;

    public SessionHandlers(
        ActionNumbers numbers, ServerRegistry registry, LocationHandler location, LinkTable links,
        OperatorHandler operators, CompletionWatch completions, WaitRelay waits)
    {
        Completions = completions;
        Waits = waits;
        Numbers = numbers;
        Registry = registry;
        Location = location;
        _links = links;
        _operators = operators;
        location.IsLinked = node => links.To(node, ownOnly: false) is not null;
    }

    public ActionNumbers Numbers { get; }

    public ServerRegistry Registry { get; }

    public LocationHandler Location { get; }

    public CompletionWatch Completions { get; }

    public WaitRelay Waits { get; }

    /// <summary>Set before the first session.</summary>
    public MaintenanceHandler? Maintenance { get; set; }

    /// <summary>This manager's log, as others have seen it.</summary>
    public OwnLog OwnLog => _links.Log;

    /// <summary>
    /// True when a Server holds a promise that was made to this log, and the log does not hold the start to which it
    /// was made: then this is an old copy, and the manager has ended (SEM-6). A database is not believed so far, for
    /// anybody who may prepare a transaction there gives it its name.
    /// </summary>
    public bool ShowsOldLog(Found found) => !Registry.IsDatabase(found.Server)
        && found.Branches.Any(branch => OwnLog.Judge(branch.Promised, found.Server) is not null);

    /// <summary>
    /// True when a promise was made to a start of this epoch that was another one: this start has not given the
    /// action's identifier yet. So on an old copy of the log nothing is undone that the newest one has decided.
    /// </summary>
    public bool IsOfAnotherStart(FoundBranch branch) =>
        branch.Promised == _links.Self && Numbers.NeverGave(branch.Action);

    /// <summary>The Location Server of this node has connected: it is told the peers, and they its address.</summary>
    public void LocationArrived(Session session, string address)
    {
        Session? before = Location.Session;
        Location.LocationUp(session, () => _links.LocationServer(address, peers => session.Send(peers)));
        before?.Connection.Close("A newer Location Server of this node has connected.");
    }

    /// <summary>The Location Server's messages: its answers alone.</summary>
    public bool TakeFromLocation(Session session, SessionMessage message)
    {
        if (message is not Located located)
        {
            return false;
        }

        if (Location.Session == session)
        {
            Location.Take(located);
        }

        return true;
    }

    /// <summary>What Clients and operators ask about this node's databases; null where it hosts none.</summary>
    public IDatabaseDesk? Databases
    {
        get => Volatile.Read(ref _databases);
        set => Volatile.Write(ref _databases, value);
    }

    /// <summary>False when the message is not about databases.</summary>
    public bool TakeAboutDatabases(Session session, SessionMessage message)
    {
        if (message is not (RegisterDatabase or AskOrphans or ResolveOrphan or ScanDatabases))
        {
            return false;
        }

        if (Databases is { } databases)
        {
            databases.Take(message, answer => Answer(session, answer));
        }
        else
        {
            session.Refuse(((IReferenceMessage)message).Reference, RefusalCode.NotPermitted,
                "This manager hosts no databases: start it as ccr-manager, or add them to the host (AddCcrDatabases).");
        }

        return true;
    }

    /// <summary>The handler need not care how much a frame can take.</summary>
    private static void Answer(Session session, SessionMessage answer)
    {
        if (answer is Orphans orphans)
        {
            session.Lists.Give(
                session, orphans.Reference, orphans.Items,
                (reference, part, more) => new Orphans(
                    reference, part, reference == orphans.Reference ? FrameBudget(orphans.Notes) : [])
                {
                    More = more,
                    Unanswered = orphans.Unanswered,
                });
        }
        else
        {
            session.Send(answer);
        }
    }

    /// <summary>The notes stand beside the first part, and leave it its room.</summary>
    private static IReadOnlyList<string> FrameBudget(IReadOnlyList<string> notes) => notes.Count <= NotesMax
        ? notes
        : [.. notes.Take(NotesMax), $"{notes.Count - NotesMax} more notes are omitted."];

    /// <summary>Operator's messages that concern no action's lane.</summary>
    public bool TakeFromOperator(Session session, SessionMessage message) =>
        _operators.Take(session, message) || Maintenance?.Take(session, message) == true;

    /// <summary>A session has ended.</summary>
    public void SessionEnded(Session session)
    {
        Registry.SessionEnded(session);
        session.Health?.SessionEnded();
        if (session.Role == SessionRole.Client)
        {
            Databases?.ClientLeft();
        }

        if (Location.Session == session)
        {
            _links.LocationServer(null, null);
        }

        Location.SessionEnded(session);
    }
}
