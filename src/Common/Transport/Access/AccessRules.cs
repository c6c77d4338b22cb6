namespace Ccr.Transport;

/// <summary>
/// The rights of users and groups, as numbers: logic alone. <see cref="Accounts"/> knows the names, and
/// <see cref="SocketAccess"/> who is at the other end.
/// </summary>
internal sealed class AccessRules
{
    /// <summary>May do everything.</summary>
    internal const int Root = 0;

    private const StringSplitOptions Separately =
        StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;

    private readonly int _owner;
    private readonly Dictionary<int, Rights> _users = [];
    private readonly Dictionary<int, Rights> _groups = [];

    private AccessRules(int owner, int? group)
    {
        _owner = owner;
        Group = group;
    }

    /// <summary>The sockets' group; null: only the owner and root may connect.</summary>
    public int? Group { get; }

    /// <summary>Reads the options.</summary>
    /// <param name="options">The options.</param>
    /// <param name="userId">The number of a user's name; null: there is none.</param>
    /// <param name="groupId">The number of a group's name; null: there is none.</param>
    /// <exception cref="FormatException">They cannot be; the message says what to do.</exception>
    public static AccessRules Read(AccessOptions options, Func<string, int?> userId, Func<string, int?> groupId)
    {
        (Rights Right, string? Who)[] lists =
        [
            (Rights.Look, options.Look), (Rights.Begin, options.Begin), (Rights.Serve, options.Serve),
            (Rights.Resolve, options.Resolve),
        ];
        string groupName = options.Group.Trim().TrimStart('@'); // as the lists write a group
        if (groupName.Length == 0)
        {
            (Rights right, string? who) = Array.Find(lists, list => !string.IsNullOrEmpty(list.Who));
            return who is null ? new AccessRules(options.Owner, null) : throw new FormatException(
                $"Access:{right} names '{who}', who cannot connect, because the sockets have no group: set "
                + "Access:Group to a group that they are members of.");
        }

        string make = Platform.IsWindows ? $"net localgroup \"{groupName}\" /add" : $"groupadd {groupName}";
        int group = groupId(groupName) ?? throw new FormatException(
            $"Access:Group is '{groupName}', and there is no such group: create it ({make}), or name another.");
        AccessRules rules = new(options.Owner, group);
        foreach ((Rights right, string? who) in lists)
        {
            if (who is null)
            {
                Grant(rules._groups, group, right);
                continue;
            }

            foreach (string name in who.Split(',', Separately))
            {
                bool isGroup = name[0] == '@';
                int id = (isGroup ? groupId(name[1..]) : userId(name)) ?? throw new FormatException(
                    $"Access:{right} names '{name}', and there is no such {(isGroup ? "group" : "user")}: correct it "
                    + "(users by name or number, groups with '@' before them).");
                Grant(isGroup ? rules._groups : rules._users, id, right);
            }
        }

        return rules;
    }

    /// <summary>What a process of this user, with these groups, may do.</summary>
    public Rights Of(int user, IEnumerable<int> groups) => user == _owner || user == Root
        ? Rights.All
        : groups.Aggregate(_users.GetValueOrDefault(user), (all, group) => all | _groups.GetValueOrDefault(group));

    /// <summary>Why somebody may not, and who could change that.</summary>
    public static string Message(string user, Rights missing) => missing == Rights.Own
        ? $"User {user} may not load a driver file into the manager: only the manager's user and root may."
        : $"User {user} may not {Words(missing)} at this node: the setting Access:{missing} of its services grants "
            + "that.";

    /// <summary>The same where a port of the loopback is all that stands between two nodes.</summary>
    public static string MessageAtPort(string user, Rights missing) => missing == Rights.Serve
        ? $"User {user} may not connect as another node: grant that with the setting Access:Serve of this node's "
            + "services, or give both nodes certificates ('ccrctl node init NAME')."
        : Message(user, missing);

    private static string Words(Rights right) => right switch
    {
        Rights.Begin => "begin transactions",
        Rights.Serve => "run Servers or register databases",
        Rights.Resolve => "resolve transactions manually",
        _ => "look",
    };

    private static void Grant(Dictionary<int, Rights> to, int id, Rights right) =>
        to[id] = to.GetValueOrDefault(id) | right;
}
