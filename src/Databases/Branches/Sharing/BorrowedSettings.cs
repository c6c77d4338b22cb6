using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// The settings of the connections that the application has borrowed with OpenNpgsql in one branch. Ccr
/// does not see their statements. So a change that no other connection has made is attributed to them, and must stay in
/// the session until they are disposed of. Several may be open only while there is no such change.
/// </summary>
internal sealed class BorrowedSettings
{
    private readonly List<DbConnection> _copies = [];

    /// <summary>
    /// The values that other connections have set. A borrowed connection may have set the same values, which leaves no
    /// trace.
    /// </summary>
    public Dictionary<string, object?> Inherited { get; } = [];

    public ConnectionSettings Settings { get; private set; } = new() { IsBorrowed = true };

    /// <summary>True if a borrowed connection may have changed the session since it was last read.</summary>
    public bool MayHaveChanged { get; set; }

    /// <summary>True if several were open together since the session was last read.</summary>
    public bool WasShared { get; set; }

    /// <summary>The last values of the settings that the server reports without being asked.</summary>
    public Dictionary<string, string?> Reported { get; } = [];

    /// <summary>One of those settings that a borrowed connection has changed, or null.</summary>
    public string? ReportedChange { get; set; }

    public bool IsInUse => OpenCount > 0;

    public int OpenCount
    {
        get
        {
            lock (_copies)
            {
                _copies.RemoveAll(LentConnection.IsDisposed);
                return _copies.Count;
            }
        }
    }

    public void Add(DbConnection copy)
    {
        lock (_copies)
        {
            _copies.Add(copy);
        }

        MayHaveChanged = true;
        WasShared |= OpenCount > 1;
    }

    /// <summary>Called before a second connection is borrowed, which would get the settings of the first.</summary>
    public void ThrowIfChanged(string database)
    {
        if ((Settings.Own.Values.Keys.FirstOrDefault() ?? ReportedChange) is { } name)
        {
            throw new InvalidOperationException(
                $"An open connection from OpenNpgsql has changed {name} in the session that all connections to "
                + $"{database} share, and a second one would get that value. Dispose of the first one, or use "
                + "CreateConnection. To set a value for all connections, use the one from OpenAsync.");
        }
    }

    /// <summary>Called after the session was read. The settings end with the last borrowed connection.</summary>
    public void ForgetDisposed()
    {
        if (!IsInUse)
        {
            Settings.End(hasOtherUser: true);
            (Settings, ReportedChange) = (new() { IsBorrowed = true }, null);
        }
    }

    /// <summary>
    /// Called before a borrowed connection gets the session. From now on, the session must keep its values of these
    /// settings.
    /// </summary>
    public void Inherit(IEnumerable<string> names, Dictionary<string, object?>? session)
    {
        foreach (string name in names.Where(name => session?.ContainsKey(name) == true))
        {
            Inherited.TryAdd(name, session![name]);
        }
    }

    public void ThrowIfOverwritten(string[] names, string database)
    {
        string? name = Array.Find(names, one => Settings.Has(one) || Inherited.ContainsKey(one));
        if (name is not null && IsInUse)
        {
            throw new InvalidOperationException(
                $"An open connection from OpenNpgsql uses {name} in the session that all connections to {database} "
                + "share, and this connection needs another value. Dispose of that connection first. To set a value "
                + "for all connections, use the one from OpenAsync.");
        }
    }
}
