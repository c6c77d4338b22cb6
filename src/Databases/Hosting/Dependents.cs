using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Prevents the removal of a deciding database while a branch in another database may need its decision (ADR 0012). The
/// deciding database has no prepared branch of that transaction, so its own scan shows nothing.
/// </summary>
internal sealed class Dependents(DatabaseSet databases, WorkerParts parts)
{
    /// <summary>Throws if a branch depends on the database.</summary>
    /// <param name="decider">The database that is to be removed or replaced.</param>
    /// <param name="successor">The replacement, or null. It may be the same database under another login.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="CcrRefusedException">A branch depends on it, or that cannot be ruled out.</exception>
    public async Task RequireNoneAsync(DatabaseServer decider, IDatabase? successor, CancellationToken cancel)
    {
        string name = decider.Definition.Name;
        DatabaseDefinition[] others = [.. parts.Registry.All.Where(one => one.Name != name)];
        if (others.Length == 0 || decider.Database.Decisions is not { } decisions
            || await TryAsync(decisions.ClockAsync, cancel).ConfigureAwait(false) is (true, null))
        {
            return; // no other database can need its decisions
        }

        ulong number = await NumberAsync(name, decider.Database, cancel).ConfigureAwait(false);
        if (number != 0 && number == await NumberAsync(name, successor, cancel).ConfigureAwait(false))
        {
            return;
        }

        Refusal?[] refusals = await Task.WhenAll(
            others.Select(one => ObjectionAsync(decider, number, one.Name, cancel))).ConfigureAwait(false);
        if (refusals.OfType<Refusal>().FirstOrDefault() is { } refusal)
        {
            throw new CcrRefusedException(refusal);
        }
    }

    private async Task<Refusal?> ObjectionAsync(
        DatabaseServer decider, ulong number, string other, CancellationToken cancel)
    {
        string name = decider.Definition.Name;
        DatabaseServer? server = databases.Find(other);
        if (server?.Worker.Refused is not null || parts.Registry.IsUnused(other))
        {
            return null;
        }

        if (server is null || await TryAsync(server.Database.ScanAsync, cancel).ConfigureAwait(false)
            is not (true, { } shown))
        {
            return server is not null
                && (await TryAsync(server.Known.IsDroppedAsync, cancel).ConfigureAwait(false)).Value
                ? null
                : new Refusal(RefusalCode.RetryLater,
                    $"{name} holds commit decisions, and {other} cannot be checked for branches that need them. "
                    + UnreachableAdvice.For(other));
        }

        DecisionPlace[] places =
        [
            .. shown.Where(one => Claim.Of(one, parts.Self, other)?.Promised.Log == parts.Self.Log)
                .Select(one => one.DecidedAt).OfType<DecisionPlace>(),
        ];
        ulong[] rest = places.Length == 0 ? [] : await Task.WhenAll(databases.All.Where(one => one != decider)
            .Select(one => NumberAsync(one.Definition.Name, one.Database, cancel))).ConfigureAwait(false);
        // A branch counts as dependent unless it certainly names another deciding database.
        int waiting = places.Count(
            place => number == 0 || place.MayBe(number) || !rest.Any(one => one != 0 && place.MayBe(one)));
        return waiting == 0 ? null : new Refusal(RefusalCode.WrongState,
            $"{name} holds the decisions about {waiting} branches that are prepared at {other}: see 'ccrctl orphans "
            + $"--database {ShellWord.Quoted(other)}', and try again when they are finished.");
    }

    /// <summary>The number that identifies a deciding database in the names of branches. 0 if it is unknown.</summary>
    private async Task<ulong> NumberAsync(string name, IDatabase? database, CancellationToken cancel) =>
        database?.Decisions is { } decisions
            ? (await TryAsync(deadline => decisions.IdAsync(name, deadline), cancel).ConfigureAwait(false)).Value
            : 0;

    private async Task<(bool IsAnswered, T? Value)> TryAsync<T>(
        Func<CancellationToken, Task<T>> ask, CancellationToken cancel)
    {
        using Deadline deadline = new(DatabaseLimits.ConnectTimeout, parts.Time, cancel);
        try
        {
            return (true, await ask(deadline.Token).ConfigureAwait(false));
        }
        catch (Exception) when (!cancel.IsCancellationRequested)
        {
            return (false, default);
        }
    }
}
