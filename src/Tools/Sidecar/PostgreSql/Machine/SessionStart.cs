using System.Collections.Immutable;
using System.Data;

namespace Ccr.Sidecar;

/// <summary>What a driver's connection begins with. In all strings, a character stands for one byte.</summary>
/// <param name="Level">The isolation level of the branch.</param>
/// <param name="Parameters">The parameters that the server has reported to Npgsql.</param>
/// <param name="Settings">The driver's startup parameters.</param>
/// <param name="CancelKey">The process ID and the secret for a cancel request.</param>
/// <param name="Leftovers">What earlier connections have left in the session.</param>
internal sealed record SessionStart(
    IsolationLevel Level, Dictionary<string, string> Parameters, IReadOnlyDictionary<string, string> Settings,
    long CancelKey, Leftovers Leftovers);

/// <summary>
/// What a driver's connection leaves in a session, unknown to Npgsql. The session's next connection deals with it,
/// because a transaction can end at any moment.
/// </summary>
/// <param name="Names">The named statements and portals. Each begins with S or P, as in a Close message.</param>
/// <param name="Parameters">The reported parameters whose values may differ from those that Npgsql knows.</param>
internal sealed record Leftovers(ImmutableHashSet<string> Names, ImmutableHashSet<string> Parameters)
{
    public static readonly Leftovers None = new([], []);
}
