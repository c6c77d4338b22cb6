using Ccr.Protocol.Messages;

namespace Ccr.Client.Watching;

/// <summary>
/// The columns of a sequence chart, from left to right: the Client, the Servers of the node that owns the action, its
/// manager; then each other node's manager, with its Servers at its right.
/// </summary>
internal sealed class Lifelines
{
    private const string Manager = WirePhrases.ManagerLabel;
    private const string Server = "server ";
    private const string AssociationLost = "association lost";

    private readonly List<string> _keys = [];
    private Dictionary<string, int> _columns = [];

    private Lifelines()
    {
    }

    public int Count => _keys.Count;

    /// <summary>The heading of a column.</summary>
    public string this[int index] => _keys[index].StartsWith(Server, StringComparison.Ordinal)
        ? _keys[index][Server.Length..]
        : _keys[index];

    /// <summary>The lifelines of an event; the same one twice for what happens at one of them.</summary>
    public (int From, int To) EndsOf(TraceEvent item)
    {
        int from = _columns.GetValueOrDefault(item.From, -1);
        int to = _columns.GetValueOrDefault(item.To, -1);
        bool isNote = from < 0 || to < 0 || item.What == AssociationLost;
        int at = from < 0 ? to : from;
        return isNote ? (at, at) : (from, to);
    }

    public static Lifelines Of(IReadOnlyList<TraceEvent> events)
    {
        string owner = events[0].Action.Owner.Node.Value;
        string[] parties = [.. events.SelectMany(e => new[] { e.From, e.To }).Where(p => p.Length > 0).Distinct()];
        string[] servers = [.. parties.Where(p => p.StartsWith(Server, StringComparison.Ordinal))];
        string[] managers = [.. parties.Where(p => p.StartsWith(Manager, StringComparison.Ordinal))];
        Dictionary<string, TraceEvent> firstOf = [];
        foreach (TraceEvent item in events)
        {
            firstOf.TryAdd(item.From, item);
            firstOf.TryAdd(item.To, item);
        }

        ILookup<string, string> serversOf = servers.ToLookup(s => Manager + HomeOf(s, firstOf[s]));

        Lifelines lines = new();
        lines._keys.AddRange(parties.Except(servers).Except(managers));
        lines._keys.AddRange(serversOf[Manager + owner]);
        lines._keys.AddRange(managers.Where(m => m == Manager + owner));
        foreach (string manager in managers.Where(m => m != Manager + owner))
        {
            lines._keys.Add(manager);
            lines._keys.AddRange(serversOf[manager]);
        }

        lines._keys.AddRange(servers.Except(lines._keys));
        lines._columns = lines._keys.Index().ToDictionary(key => key.Item, key => key.Index);
        return lines;
    }

    /// <summary>A Server's node is the one whose manager spoke with it, and therefore recorded it.</summary>
    private static string HomeOf(string server, TraceEvent first)
    {
        string other = first.From == server ? first.To : first.From;
        return other.StartsWith(Manager, StringComparison.Ordinal) ? other[Manager.Length..] : first.Node.Value;
    }
}
