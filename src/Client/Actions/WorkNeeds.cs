namespace Ccr.Client;

/// <summary>The kinds of dependencies that work can have. Their names are stored in a consumer's notes.</summary>
internal enum NeedKind
{
    /// <summary>A database that responds.</summary>
    Database,

    /// <summary>A database that accepts writes.</summary>
    Writes,

    /// <summary>A service that begins branches.</summary>
    Service,

    /// <summary>A manager that accepts transactions.</summary>
    Manager,

    /// <summary>The inbox's tables.</summary>
    Tables,

    /// <summary>A transaction that can add a row to the inbox.</summary>
    Inbox,
}

/// <summary>A dependency of the work, which a probe can check.</summary>
/// <param name="Kind">The kind of dependency.</param>
/// <param name="Name">The database or the service. It is empty for the other kinds.</param>
internal sealed record Need(NeedKind Kind, string Name = "")
{
    public string Text => $"{Kind} {Name}";

    /// <summary>Parses <see cref="Text"/>. Returns null for a kind that only a later version knows.</summary>
    public static Need? Parse(string text) =>
        text.Split(' ', 2) is [var kind, var name] && Enum.TryParse(kind, out NeedKind known) ? new(known, name) : null;
}

/// <summary>
/// Records the databases and services that the transactions of a consumer's attempt have tried to use.
/// </summary>
internal sealed class WorkNeeds
{
    private static readonly AsyncLocal<WorkNeeds?> Ambient = new();

    private readonly List<(NeedKind Kind, string Name)> _all = [];

    /// <summary>The recorder of the running attempt. Null outside a consumer's attempt.</summary>
    public static WorkNeeds? Current { get => Ambient.Value; set => Ambient.Value = value; }

    public IReadOnlyList<Need> All
    {
        get
        {
            lock (_all)
            {
                return _all.ConvertAll(one => new Need(one.Kind, one.Name));
            }
        }
    }

    /// <summary>
    /// True if a dependency has returned an error. The work may have caught that error, and thrown another.
    /// </summary>
    public bool HasError { get; private set; }

    /// <summary>True if the work has sent an HTTP request, for whose response it may have waited in vain.</summary>
    public bool HasSentRequest { get; set; }

    public bool HasRefusedWrite { get; private set; }

    public void Add(NeedKind kind, string name)
    {
        lock (_all)
        {
            if (!_all.Contains((kind, name)))
            {
                _all.Add((kind, name));
            }
        }
    }

    public void NoteError(Exception error)
    {
        lock (_all)
        {
            (HasError, HasRefusedWrite) = (true, HasRefusedWrite || DatabaseErrors.IsRefusedWrite(error));
        }
    }
}
