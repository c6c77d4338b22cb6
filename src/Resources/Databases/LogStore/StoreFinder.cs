using System.Data.Common;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>How far the search for the store has come.</summary>
internal enum StoreSearch
{
    /// <summary>A database holds the store.</summary>
    Found,

    /// <summary>No database can hold it.</summary>
    Impossible,

    /// <summary>A database does not answer, and it may be the one.</summary>
    Unreachable,

    /// <summary>No database has slots, and the program is still to create its database or its tables.</summary>
    Postponed,
}

/// <summary>The result of one search.</summary>
/// <param name="State">How far it has come.</param>
/// <param name="Reason">Why, as the end of a sentence, without a period.</param>
/// <param name="Database">The database that was found.</param>
internal sealed record StoreFinding(StoreSearch State, string Reason, string Database = "")
{
    /// <summary>Names the tables that exist and may not be read, and the remedy. Empty when there are none.</summary>
    public string Unreadable { get; init; } = "";
}

/// <summary>
/// Finds the database for the store when the program names none (ADR 0021). The result depends only on what the
/// databases say, so all replicas come to the same one.
/// </summary>
/// <param name="options">The program's databases.</param>
/// <param name="order">Their names, the preferred one first.</param>
/// <param name="application">The application's name.</param>
internal sealed class StoreFinder(DatabasesOptions options, IReadOnlyList<string> order, string application)
{
    private static readonly NodeName SessionName = NodeName.Parse(StoreSql.SessionName);

    /// <summary>Asks all databases, and creates the tables in the one that it chooses.</summary>
    /// <param name="isNeeded">A transaction is waiting, so a database without any table will do.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task<StoreFinding> FindAsync(bool isNeeded, CancellationToken cancel)
    {
        DatabaseDrivers drivers = new(options, TimeProvider.System);
        await using (drivers.ConfigureAwait(false))
        {
            Answer[] answers =
                await Task.WhenAll(order.Select(name => AskAsync(drivers, name, creates: false, cancel)))
                    .ConfigureAwait(false);
            while (true)
            {
                StoreFinding finding = Choose(answers, isNeeded);
                int chosen = Array.FindIndex(answers, one => one.Database == finding.Database);
                if (chosen < 0 || answers[chosen].Facts!.HasTables)
                {
                    return finding;
                }

                // MySQL cannot be asked beforehand whether the user may create a table.
                answers[chosen] = await AskAsync(drivers, finding.Database, creates: true, cancel)
                    .ConfigureAwait(false);
                if (answers[chosen].Facts is { Objection: null })
                {
                    return finding;
                }
            }
        }
    }

    private static StoreFinding Choose(Answer[] answers, bool isNeeded)
    {
        Answer? withSlots = Array.Find(answers, one => one.Facts is { Slots: SlotUse.InUse })
            ?? Array.Find(answers, one => one.Facts is { Slots: SlotUse.AllFree });
        if (withSlots is not null)
        {
            return new(StoreSearch.Found, "it has the application's slots", withSlots.Database);
        }

        if (Array.Find(answers, one => one is { Facts: null, IsMissing: false }) is { } down)
        {
            return new(
                StoreSearch.Unreachable,
                $"the database {down.Database} may hold it, and does not answer: {down.Error}");
        }

        return ChooseNew(answers, isNeeded) with
        {
            Unreadable = string.Join(
                ' ', answers.Where(one => one.IsUnreadable).Select(one => $"{one.Database}: {one.Facts!.Objection}")),
        };
    }

    /// <summary>No database shows slots of the application.</summary>
    private static StoreFinding ChooseNew(Answer[] answers, bool isNeeded)
    {
        Answer[] possible = [.. answers.Where(one => one.Facts?.Objection is null)];
        if (Array.Find(possible, one => one.Facts is { HasTables: true }) is { } prepared)
        {
            return new(StoreSearch.Found, "it is the first one that has the tables", prepared.Database);
        }

        // EF Core's EnsureCreated creates nothing in a database that has a table already, so Ccr's must come second.
        Answer? first = !isNeeded ? possible.FirstOrDefault()
            : Array.Find(possible, one => one.Facts is { IsEmpty: false })
                ?? Array.Find(possible, one => !one.IsMissing) ?? possible.FirstOrDefault();
        return first switch
        {
            null => new(
                StoreSearch.Impossible,
                "no database can hold it. "
                + string.Join(' ', answers.Select(one => $"{one.Database}: {one.Facts!.Objection}")).TrimEnd('.')),
            { IsMissing: true } => new(StoreSearch.Postponed, $"the database {first.Database} does not exist yet"),
            { Facts.IsEmpty: true } when !isNeeded =>
                new(StoreSearch.Postponed, $"the database {first.Database} has no tables yet"),
            _ => new(StoreSearch.Found, "it is the first one that can hold it", first.Database),
        };
    }

    private async Task<Answer> AskAsync(DatabaseDrivers drivers, string name, bool creates, CancellationToken cancel)
    {
        DatabaseKind kind = options.Kinds.Find(options.Databases[name].Kind)!;
        try
        {
            DatabaseDefinition database = new(name, kind.Name, options.Databases[name].Connection, "", "");
            return new Answer(
                name, await drivers.UseAsync(database, SessionName, LookAsync, cancel).ConfigureAwait(false));
        }
        catch (StoreDeniedException e)
        {
            StoreFacts facts = new(HasTables: false, IsEmpty: false, SlotUse.None, e.Message);
            return new Answer(name, facts, IsUnreadable: e.HasTables);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            string why = e is OperationCanceledException ? "No answer came in time" : e.Message;
            return new Answer(name, null, kind.Store!.IsMissing(e), why.TrimEnd('.').ReplaceLineEndings(" "));
        }

        async Task<StoreFacts> LookAsync(DatabaseKind _, DbConnection connection, CancellationToken late)
        {
            await kind.Dialect.SetUpOwnSessionAsync(connection, late).ConfigureAwait(false);
            await kind.Dialect.RequirePrimaryAsync(connection, late).ConfigureAwait(false);
            if (creates)
            {
                await kind.Store!.CreateAsync(connection, late).ConfigureAwait(false);
            }

            return await kind.Store!.LookAsync(connection, SlotNames.SharedNameOf(application), late)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Without facts, the database does not exist or does not answer.</summary>
    private sealed record Answer(
        string Database, StoreFacts? Facts, bool IsMissing = false, string Error = "", bool IsUnreadable = false);
}
