using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>A database under the name by which a log, or the program, knows it.</summary>
/// <param name="Name">The name that the log or the program uses.</param>
/// <param name="Database">The database, or null if it cannot be used. <see cref="WhyNot"/> then has the reason.</param>
/// <param name="Identity">The identity that the database reported when it was last reached, or null.</param>
internal sealed record KnownDatabase(string Name, IDatabase? Database, string? Identity = null)
{
    public KnownDatabase(SqlDatabase database)
        : this(database.Name, database)
    {
    }

    public string WhyNot { get; init; } = "";

    /// <summary>
    /// The number by which branch names refer to this database as their decider. Null if the <see cref="Identity"/> is
    /// unknown.
    /// </summary>
    public ulong? Number =>
        ServerFacts.WithoutPort(Identity) is { } identity ? ServerFacts.DeciderNumber(Name, identity) : null;

    /// <summary>False only if <paramref name="place"/> is known to name another deciding database.</summary>
    public bool MayDecide(DecisionPlace place) => Number is not { } number || place.MayBe(number);

    /// <summary>True if the database was certainly dropped. A dropped database has no prepared branch.</summary>
    public async Task<bool> IsDroppedAsync(CancellationToken cancel) => Identity is not null && Database is not null
        && await Database.IsDroppedAsync(Identity, cancel).ConfigureAwait(false);
}
