using System.Collections.Immutable;

namespace Ccr.Databases.Branches.Sharing;

/// <summary>
/// What one connection has set in the session that it shares with others. The library and the sidecar follow these
/// rules alike: a connection begins with <see cref="None"/>, and a local value ends with the connection's own
/// transaction, although that is only a savepoint. A rollback returns to an earlier instance.
/// </summary>
/// <param name="Values">The values that outlast the connection's own transaction.</param>
/// <param name="Locals">The values that hide those until that transaction ends.</param>
internal sealed record OwnSettings<T>(ImmutableDictionary<string, T> Values, ImmutableDictionary<string, T> Locals)
    where T : class
{
    public static OwnSettings<T> None { get; } = new([], []);

    /// <summary>The value that applies now, or null if the connection has none of its own.</summary>
    public T? this[string name] => Locals.GetValueOrDefault(name) ?? Values.GetValueOrDefault(name);

    /// <summary>A plain SET, which also ends a local value. Null removes the connection's value.</summary>
    public OwnSettings<T> With(string name, T? value) =>
        new(value is null ? Values.Remove(name) : Values.SetItem(name, value), Locals.Remove(name));

    public OwnSettings<T> WithLocal(string name, T value) => this with { Locals = Locals.SetItem(name, value) };

    /// <summary>The settings after the commit of the connection's own transaction.</summary>
    /// <param name="atBegin">The settings when it began, if it is nested in another one.</param>
    public OwnSettings<T> Committed(OwnSettings<T>? atBegin = null) => this with
    {
        Locals = atBegin?.Locals.RemoveRange(atBegin.Locals.Keys.Where(name => !Locals.ContainsKey(name))) ?? [],
    };
}
