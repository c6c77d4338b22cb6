using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>A database under the name by which a log, or the program, knows it.</summary>
/// <param name="Name">That name.</param>
/// <param name="Database">Null if it cannot be used. <see cref="WhyNot"/> says why.</param>
/// <param name="Identity">What it said when it was last reached, or null.</param>
internal sealed record KnownDatabase(string Name, IDatabase? Database, string? Identity = null)
{
    public KnownDatabase(SqlDatabase database)
        : this(database.Name, database)
    {
    }

    public string WhyNot { get; init; } = "";

    /// <summary>What branch names call it as a decider, by its <see cref="Identity"/>; or null.</summary>
    public ulong? Number =>
        ServerFacts.WithoutPort(Identity) is { } identity ? ServerFacts.DeciderNumber(Name, identity) : null;

    /// <summary>False only if it is known to be another database.</summary>
    public bool MayDecide(DecisionPlace place) => Number is not { } number || place.MayBe(number);

    /// <summary>True if it was dropped for certain. Nothing is prepared there then.</summary>
    public async Task<bool> IsDroppedAsync(CancellationToken cancel) => Identity is not null && Database is not null
        && await Database.IsDroppedAsync(Identity, cancel).ConfigureAwait(false);
}
