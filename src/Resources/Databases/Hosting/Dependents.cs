using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Keeps a deciding database in its node while a branch in another database may need its decision (ADR 0012). Nothing
/// is prepared at the deciding database itself then.
/// </summary>
internal sealed class Dependents(DatabaseSet databases, WorkerParts parts)
{
    /// <summary>Returns when no branch depends on the database.</summary>
    /// <param name="decider">The database that is to be removed or replaced.</param>
    /// <param name="successor">What takes its place; it may be the same database under another login.</param>
    /// <param name="cancel">Ends it early.</param>
    /// <exception cref="CcrRefusedException">One does, or that cannot be ruled out.</exception>
    public async Task RequireNoneAsync(DatabaseServer decider, IDatabase? successor, CancellationToken cancel)
    {
        string name = decider.Definition.Name;
        DatabaseDefinition[] others = [.. parts.Registry.All.Where(one => one.Name != name)];
        if (others.Length == 0 || decider.Database.Decisions is not { } decisions
            || await TryAsync(decisions.ClockAsync, cancel).ConfigureAwait(false) is (true, null))
        {
            return; // it has no table of decisions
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
        // A branch counts unless it names another database for certain.
        int waiting = places.Count(
            place => number == 0 || place.MayBe(number) || !rest.Any(one => one != 0 && place.MayBe(one)));
        return waiting == 0 ? null : new Refusal(RefusalCode.WrongState,
            $"{name} holds the decisions about {waiting} branches that are prepared at {other}: see 'ccrctl orphans "
            + $"--database {ShellWord.Quoted(other)}', and try again when they are finished.");
    }

    /// <summary>What names of branches call a database; 0 where that is not known.</summary>
    private async Task<ulong> NumberAsync(string name, IDatabase? database, CancellationToken cancel) =>
        database?.Decisions is { } decisions
            ? (await TryAsync(late => decisions.IdAsync(name, late), cancel).ConfigureAwait(false)).Value
            : 0;

    private async Task<(bool IsAnswered, T? Value)> TryAsync<T>(
        Func<CancellationToken, Task<T>> ask, CancellationToken cancel)
    {
        using Deadline late = new(DatabaseLimits.ConnectTimeout, parts.Time, cancel);
        try
        {
            return (true, await ask(late.Token).ConfigureAwait(false));
        }
        catch (Exception) when (!cancel.IsCancellationRequested)
        {
            return (false, default);
        }
    }
}
