using Ccr.Databases.Branches.Sharing;

namespace Ccr.Resources.Xa;

/// <summary>The session settings of one connection during one transaction.</summary>
/// <param name="earlier">Those of the same connection, before it was closed.</param>
internal sealed class ConnectionSettings(ConnectionSettings? earlier = null)
{
    private readonly object? _identity = earlier?.Identity;
    private bool _hasOtherUser;

    /// <summary>The same for each time that a connection is opened in the transaction.</summary>
    public object Identity => _identity ?? this;

    /// <summary>True for the connections from OpenNpgsql.</summary>
    public bool IsBorrowed { get; init; }

    public bool IsOpen { get; set; }

    /// <summary>True once its settings apply to no further statement.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The values that this connection has set itself. DBNull stands for null.</summary>
    public OwnSettings<object> Own { get; set; } = OwnSettings<object>.None;

    /// <summary>The values that the session had at its first reading. A hidden statement may have set them.</summary>
    public Dictionary<string, object?> Found => field ??= [];

    public void End(bool hasOtherUser) => (HasEnded, _hasOtherUser) = (true, _hasOtherUser || hasOtherUser);

    /// <summary>The settings with which the connection is opened again.</summary>
    public ConnectionSettings Reopened() => !HasEnded ? this : new(_hasOtherUser ? null : this);

    public bool Has(string name) => Own[name] is not null;

    public bool TryGet(string name, out object? value)
    {
        object? own = Own[name];
        value = own is DBNull ? null : own;
        return own is not null;
    }
}
