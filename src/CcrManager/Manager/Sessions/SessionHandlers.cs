using Ccr.CcrManager.Health;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Manager.Links;
using Ccr.CcrManager.Operator;
using Ccr.Core.Protocol.Messages.Session;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Sessions;

/// <summary>Handles the session messages that concern no lane.</summary>
internal sealed class SessionHandlers
{
    private const int NotesMax = 30; // this many notes of the maximum length fit into a frame next to a part of a list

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

    public required CallQueries Calls { get; init; }

    /// <summary>Set before the first session.</summary>
    public MaintenanceHandler? Maintenance { get; set; }

    /// <summary>Set before the first session.</summary>
    public HealthSurvey? Survey { get; set; }

    /// <summary>This manager's log, as others have seen it.</summary>
    public OwnLog OwnLog => _links.Log;

    /// <summary>
    /// True if a Server has a branch that was prepared under this log, in a start that the log does not contain. This
    /// log is then an old copy, and the manager has stopped (SEM-6). A database is not trusted for this, because
    /// anybody who may prepare a transaction there chooses its name.
    /// </summary>
    public bool ShowsOldLog(Found found) => !Registry.IsDatabase(found.Server)
        && found.Branches.Any(branch => OwnLog.Judge(branch.Promised, found.Server) is not null);

    /// <summary>
    /// True if a branch was prepared in another start with the same epoch: this start has not assigned the action's ID
    /// yet. So an old copy of the log undoes nothing that the newest copy has decided.
    /// </summary>
    public bool IsOfAnotherStart(FoundBranch branch) =>
        branch.Promised == _links.Self && Numbers.NeverGave(branch.Action);

    /// <summary>
    /// Called when this node's Location Server has connected. It gets the list of peers, and the peers get its address.
    /// </summary>
    public void LocationArrived(Session session, string address)
    {
        Session? before = Location.Session;
        Location.LocationUp(session, () => _links.LocationServer(address, peers => session.Send(peers)));
        before?.Connection.Close("A newer Location Server of this node has connected.");
    }

    /// <summary>Handles a message of the Location Server. Returns false unless it is a response to a lookup.</summary>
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

    /// <summary>
    /// Handles the requests of Clients and operators about this node's databases. Null if the node hosts none.
    /// </summary>
    public IDatabaseDesk? Databases
    {
        get => Volatile.Read(ref _databases);
        set => Volatile.Write(ref _databases, value);
    }

    /// <summary>False when the message is not about databases.</summary>
    public bool TakeAboutDatabases(Session session, SessionMessage message)
    {
        if (message is AskReplicas ask)
        {
            _ = Calls.AskForSessionAsync(session, ask);
            return true;
        }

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

    /// <summary>
    /// Sends a response, in parts if necessary, so that the handler need not know the size of a frame.
    /// </summary>
    private static void Answer(Session session, SessionMessage answer)
    {
        if (answer is Orphans orphans)
        {
            session.Lists.Give(
                session, orphans.Reference, orphans.Items,
                (reference, part, more) => new Orphans(
                    reference, part, reference == orphans.Reference ? LimitNotes(orphans.Notes) : [])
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

    /// <summary>Limits the notes, because they share a frame with the first part of the list.</summary>
    private static IReadOnlyList<string> LimitNotes(IReadOnlyList<string> notes) => notes.Count <= NotesMax
        ? notes
        : [.. notes.Take(NotesMax), $"{notes.Count - NotesMax} more notes are omitted."];

    /// <summary>Handles the operator's messages that concern no action's lane.</summary>
    public bool TakeFromOperator(Session session, SessionMessage message)
    {
        if (message is AskHealth { AllNodes: true } ofAll)
        {
            _ = Survey!.ReportAsync(session, ofAll);
            return true;
        }

        return _operators.Take(session, message) || Maintenance?.Take(session, message) == true;
    }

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
