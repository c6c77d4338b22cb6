namespace Ccr.Transport;

/// <summary>
/// Who, besides the user that the services run as and root, may use a node's sockets: the configuration section
/// "Access", the same for all services of a node. A list is one text: users, and groups with '@' before them, by name
/// or number, with commas between them: "ledger, @dba".
/// </summary>
public sealed class AccessOptions
{
    private const string Names = "Group, Look, Begin, Serve, Resolve";

    /// <summary>
    /// The sockets' group, by name or number: its members may connect (mode 0660). Empty: nobody else may (0600).
    /// </summary>
    public string Group { get; set; } = "";

    /// <summary>Who may look: status, lists, traces, orphans. Null: the members of <see cref="Group"/>.</summary>
    public string? Look { get; set; }

    /// <summary>Who may begin atomic actions. Null: the members of <see cref="Group"/>.</summary>
    public string? Begin { get; set; }

    /// <summary>Who may run Servers and make databases known.</summary>
    public string Serve { get; set; } = "";

    /// <summary>Who may decide by hand, forget damage and reset nodes.</summary>
    public string Resolve { get; set; } = "";

    /// <summary>Whose process it is; a test that cannot change its user says another's.</summary>
    internal int Owner { get; set; } = SocketPeer.OwnUserId;

    /// <summary>Sets one of these by its name, in capitals or not.</summary>
    /// <exception cref="ArgumentException">There is none of that name; the message says which there are.</exception>
    internal void Set(string name, string value)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(value);
        switch (name.ToUpperInvariant())
        {
            case "GROUP":
                Group = value;
                break;
            case "LOOK":
                Look = value;
                break;
            case "BEGIN":
                Begin = value;
                break;
            case "SERVE":
                Serve = value;
                break;
            case "RESOLVE":
                Resolve = value;
                break;
            default:
                throw new ArgumentException($"There is no setting '{name}' in Access: the settings are {Names}.");
        }
    }

    /// <summary>What is wrong with these options, in a sentence that says what to do; null when nothing is.</summary>
    internal string? Complaint()
    {
        if (Platform.IsPortable && $"{Group}{Look}{Begin}{Serve}{Resolve}".Length > 0)
        {
            return "The section Access needs Linux or Windows: on this system, remove it, and run everything as one "
                + "user.";
        }

        try
        {
            _ = SocketAccess.Of(this);
            return null;
        }
        catch (FormatException wrong)
        {
            return wrong.Message;
        }
    }
}
