namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>A connection's portals and cursors. A held cursor outlasts the connection's turn.</summary>
internal sealed class Cursors(Stay stay, Pipeline pipeline)
{
    private readonly HashSet<string> _held = [];

    /// <summary>The portals and cursors that end with the connection's own or implicit transaction.</summary>
    public Dictionary<string, SqlStatement> Portals { get; } = [];

    public bool HasNamedPortal => Portals.Count > (Portals.ContainsKey("") ? 1 : 0);

    private Dictionary<string, Stay> OfSession => stay.Session.HeldCursors;

    public bool IsHeld(string name) => _held.Contains(name);

    /// <param name="name">A cursor, or null for any.</param>
    public bool IsOfOther(string? name) => name is null
        ? OfSession.Values.Any(owner => owner != stay)
        : OfSession.TryGetValue(name, out Stay? owner) && owner != stay;

    public void Note(string name, bool isHeld)
    {
        if (isHeld)
        {
            _held.Add(name);
            OfSession[name] = stay;
        }
        else
        {
            Forget(name); // a rollback may have ended a held one of this name
            Portals[name] = SqlStatement.Plain;
        }
    }

    /// <param name="name">A cursor or a portal that is closed. Null for all.</param>
    public void Forget(string? name)
    {
        foreach (string one in name is null ? [.. _held, .. Portals.Keys] : (string[])[name])
        {
            Portals.Remove(one);
            if (_held.Remove(one))
            {
                OfSession.Remove(one);
            }
        }
    }

    /// <summary>The connection has left the session. The next one that takes a turn closes its held cursors.</summary>
    public void Abandon() => _held.Clear();

    public void ClosePortals()
    {
        foreach (string name in Portals.Keys.Where(name => name != "" && !OfSession.ContainsKey(name)))
        {
            Close(name, Sender.Own);
        }

        Portals.Clear();
    }

    public void CloseAll()
    {
        foreach (string name in _held.ToArray())
        {
            Note(name, isHeld: false);
        }

        ClosePortals();
    }

    public void CloseAbandoned()
    {
        foreach ((string name, _) in OfSession.Where(static one => one.Value.IsClosed).ToArray())
        {
            Close(name, Sender.Sidecar);
            OfSession.Remove(name);
        }
    }

    private void Close(string name, Sender sender) =>
        pipeline.Send(new(Frontend.Close, sender), $"{Frontend.Portal}{name}\0");
}
