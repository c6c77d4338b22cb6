using System.Runtime.CompilerServices;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Finds the database that may have decided about a branch, and asks it. That is done only where the log knows nothing
/// of the branch, and no live session can: whoever asks decides, where nobody has (ADR 0012).
/// </summary>
internal sealed class Deciders(DatabaseSet databases)
{
    private readonly ConditionalWeakTable<DatabaseServer, StrongBox<ulong>> _numbers = [];

    /// <summary>True: commit. Null: it cannot be told now, for the reason given.</summary>
    public async Task<(bool? Commits, string WhyNot)> AskAsync(DecisionPlace place, CancellationToken cancel)
    {
        if (databases.Seen.Of(place) is { } seen)
        {
            return (seen, "");
        }

        (bool? Commits, string WhyNot) answer = OutcomeTable.MayDecide(place)
            ? await OutcomeTable.AskAsync(databases.OnePhase, place, cancel).ConfigureAwait(false)
            : (null, "");
        if (answer.Commits is null)
        {
            (bool? found, string whyNot) = await AskAllAsync(place, cancel).ConfigureAwait(false);
            answer = (found, answer.WhyNot.Length > 0 ? answer.WhyNot : whyNot);
        }

        if (answer.Commits is { } commits)
        {
            databases.Seen.Add(place, commits);
        }

        return answer;
    }

    private async Task<(bool? Commits, string WhyNot)> AskAllAsync(DecisionPlace place, CancellationToken cancel)
    {
        // A short number may also be that of a database which this process cannot ask.
        List<string> notAsked = [.. databases.NotServed
            .Where(name => place.IsShort && (databases.NumberOf(name) is not { } number || place.MayBe(number)))
            .Select(name => $"{name}: {DatabaseHealth.NotServed}")];
        bool isRolledBack = false;
        foreach (DatabaseServer server in databases.All.OrderByDescending(s => IsKnownAs(s, place)))
        {
            try
            {
                if (await AskOneAsync(server, place, cancel).ConfigureAwait(false) is not { } commits)
                {
                    continue;
                }

                if (commits || !place.IsShort)
                {
                    return (commits, "");
                }

                isRolledBack = true; // unless another database is meant
            }
            catch (Exception e) when (!cancel.IsCancellationRequested)
            {
                if (databases.NumberOf(server.Definition.Name) is { } number && !place.MayBe(number))
                {
                    continue; // it cannot be asked, and is not the one
                }

                notAsked.Add($"{server.Definition.Name}: {server.Database.Explain(e)}");
            }
        }

        return notAsked.Count > 0
            ? (null, "the deciding database cannot be queried: " + string.Join(' ', notAsked))
            : isRolledBack ? (false, "") : (null,
                "the deciding database is not registered at this node: add it with 'ccrctl databases add', under the "
                + "name that its application uses.");
    }

    /// <summary>Null: it is another one that may have decided.</summary>
    private async Task<bool?> AskOneAsync(DatabaseServer server, DecisionPlace place, CancellationToken cancel)
    {
        if (server.Database.Decisions is not { } decisions || (place.IsShort && !decisions.DecidesAssisted))
        {
            return null;
        }

        if (server.Worker.Refused is { } refused)
        {
            return place.IsShort ? throw new InvalidOperationException(refused) : null; // it may be the one
        }

        // Each time: a database that was made anew under the old name has decided nothing.
        string name = server.Definition.Name;
        ulong number = await decisions.IdAsync(name, cancel).ConfigureAwait(false);
        _numbers.AddOrUpdate(server, new StrongBox<ulong>(number));
        bool isMeant = place.MayBe(number)
            || (await decisions.RecordedIdsAsync(name, cancel).ConfigureAwait(false)).Any(place.MayBe);
        if (!isMeant || (place.IsShort && await decisions.ClockAsync(cancel).ConfigureAwait(false) is null))
        {
            return null; // a short number may be that of a database which keeps no decisions
        }

        return await decisions.CommitsAsync(place.Action, cancel).ConfigureAwait(false);
    }

    /// <summary>The one that is meant goes first: others may be out of reach.</summary>
    private bool IsKnownAs(DatabaseServer server, DecisionPlace place) =>
        (_numbers.TryGetValue(server, out StrongBox<ulong>? asked)
            ? asked.Value
            : databases.NumberOf(server.Definition.Name)) is { } number && place.MayBe(number);
}
