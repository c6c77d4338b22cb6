using System.Diagnostics;
using System.Globalization;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Client.Escapes;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Sees a write to one of Ccr's databases on a driver's own connection that is not in the transaction, such as one that
/// was opened earlier. Npgsql and MySqlConnector report each command as a span, whose text is known only at its end.
/// That is too late to prevent the write, but in time to stop a driver's COMMIT, Ccr's commit, and a retry.
/// </summary>
/// <remarks>No span is created for Ccr's own commands, or outside RunAsync and an entered transaction.</remarks>
internal static class DriverWrites
{
    private const string Npgsql = "Npgsql", MySqlConnector = "MySqlConnector", Key = "ccr.transaction";

    /// <summary>The tags that the driver has passed for the span which this thread is starting.</summary>
    [ThreadStatic]
    private static object? s_initialTags;

    /// <summary>Starts to listen, for the rest of the process.</summary>
    public static void Watch() => ActivitySource.AddActivityListener(new ActivityListener
    {
        ShouldListenTo = static source => source is { Name: Npgsql or MySqlConnector, Version.Length: > 0 },
        Sample = static (ref options) =>
        {
            if (AskingRequests.IsOpening(options.Source, options.Name))
            {
                // The span tells OutsideRequests that a request comes from the driver's provider of passwords.
                bool isWatched = TransactionContext.Locate().FindOpen() is not null;
                return isWatched ? ActivitySamplingResult.PropagationData : ActivitySamplingResult.None;
            }

            if (Watched(options.Source, options.Name) is null)
            {
                return ActivitySamplingResult.None;
            }

            s_initialTags = options.Tags;
            return ActivitySamplingResult.AllData;
        },
        ActivityStarted = static span =>
        {
            if (Watched(span.Source, span.OperationName) is { } transaction)
            {
                span.SetCustomProperty(Key, new Command(transaction, s_initialTags));
            }
        },
        ActivityStopped = static span =>
        {
            if (span.GetCustomProperty(Key) is Command command)
            {
                Check(span, command.Transaction, command.InitialTags);
            }
        },
    });

    private static TransactionContext? Watched(ActivitySource driver, string name)
    {
        if (DriverSpans.IsOwnCommand
            || (driver.Name == Npgsql ? AskingRequests.IsOpening(driver, name) : name != "Execute"))
        {
            return null;
        }

        WorkPlace place = TransactionContext.Locate();
        if (RunAttempt.Current is null && place is not WorkPlace.Entered)
        {
            return null;
        }

        return place.FindOpen() is { Effect.IsAccepted: false } open ? open : null;
    }

    private static void Check(Activity span, TransactionContext transaction, object? initialTags)
    {
        int backend = NumberOf(span, "db.npgsql.connection_id", "db.connection_id") ?? 0;
        bool isEnlisted = CurrentScope.Find().Transaction is { } scope
            && EnlistedDrivers.HasSession(scope, backend, place => MayHaveRunAt(place, span, transaction));
        WorkPlace here = TransactionContext.Locate();
        if ((isEnlisted && here is not WorkPlace.Entered { HasUnclearScope: true })
            || TextOf(span, "db.query.text", "db.stored_procedure.name") is not { } sql)
        {
            return;
        }

        string settings = TextOf(span, "db.npgsql.data_source") ?? "";
        bool isEnlisting = sql.StartsWith("XA ", StringComparison.Ordinal); // MySqlConnector's own statements
        UsualDriver driver = span.Source.Name == Npgsql ? UsualDriver.Npgsql : UsualDriver.MySqlConnector;
        bool? writes = isEnlisting || StockScopes.TurnsEnlistingOff(settings)
            ? false
            : SqlVerbs.Writes(sql, driver.Engine.ScannersFor(sql, session: null));
        bool hasFailed = span.Status == ActivityStatusCode.Error;
        if (writes == false || IsOfBranch(span, backend, transaction) || (hasFailed && HasLostSession(transaction))
            || DatabaseOf(span, transaction) is not var (database, isSameHost))
        {
            return;
        }

        // Npgsql shows the connection string of a source that has no name. MySqlConnector shows neither.
        bool? enlists = settings.Contains('=', StringComparison.Ordinal) ? true
            : span.Source.Name == Npgsql ? DriverPools.NpgsqlEnlists(settings, backend)
            : DriverPools.MySqlEnlists(initialTags);
        if (enlists == false)
        {
            return;
        }

        string text = isEnlisted
            ? UnclearScope.MessageFor(database.Name)
            : $"{(here is WorkPlace.Middleware ? "A service's middleware" : "The work")} has written to "
                + $"{database.Name} on a driver's own connection, which is not part of the transaction. A rollback "
                + "cannot undo that, so check the data. Get the connection from OpenAsync or UseCcr. If the write is "
                + "meant to commit on its own, put it in a TransactionScope with Suppress.";
        transaction.Effect.Note(text);
        if (writes == true && enlists == true && isSameHost && !hasFailed && here is not WorkPlace.Middleware)
        {
            Refusal why = new(RefusalCode.EffectOutside, text);
            transaction.ForbidCommit(why);
            throw new CcrRefusedException(why);
        }
    }

    /// <summary>A lent connection uses a branch's session, which has no number once it is lost.</summary>
    private static bool HasLostSession(TransactionContext transaction) =>
        transaction.ListBranches().OfType<XaBranch>().Any(
            one => one.Where.TwoPhase is not null && DriverTraits.BackendOf(one.Connection.Inner) == 0);

    private static bool IsOfBranch(Activity span, int backend, TransactionContext transaction) =>
        OpenTransaction.DatabasesWithSession(backend)
            .Any(one => MayHaveRunAt(DatabasePlace.Of(one), span, transaction));

    /// <summary>
    /// A session's number is unique only on its server. A host name that none of Ccr's databases has may be another
    /// name of that server, and a data source may not show its host.
    /// </summary>
    private static bool MayHaveRunAt(DatabasePlace place, Activity span, TransactionContext transaction)
    {
        (string? host, int port) = ServerOf(span);
        return place.HasServer(host, port) || place.Hosts is [""] || (place.Port == port
            && !DatabasesOf(transaction).Any(one => DatabasePlace.Of(one).HasServer(host, port)));
    }

    /// <summary>Another host name may stand for the same server, so it only leaves a doubt.</summary>
    private static (XaDatabase Database, bool IsSameHost)? DatabaseOf(Activity span, TransactionContext transaction)
    {
        string? name = TextOf(span, "db.namespace");
        (string? host, int port) = ServerOf(span);
        (XaDatabase, bool)? found = null;
        foreach (XaDatabase database in DatabasesOf(transaction))
        {
            DatabasePlace place = DatabasePlace.Of(database);
            if (place.Database == name && place.HasServer(host, port))
            {
                return (database, true);
            }

            found ??= place.Database == name && place.Port == port ? (database, false) : null;
        }

        return found;
    }

    private static IEnumerable<XaDatabase> DatabasesOf(TransactionContext transaction) =>
        AmbientScopes.Databases.Concat(transaction.ListBranches().OfType<XaBranch>().Select(one => one.Where));

    private static (string? Host, int Port) ServerOf(Activity span) => (
        TextOf(span, "server.address"),
        NumberOf(span, "server.port") ?? (span.Source.Name == Npgsql ? 5432 : 3306)
    );

    private static string? TextOf(Activity span, params ReadOnlySpan<string> tags)
    {
        foreach (string tag in tags)
        {
            if (span.GetTagItem(tag) is { } value)
            {
                return Convert.ToString(value, CultureInfo.InvariantCulture);
            }
        }

        return null;
    }

    private static int? NumberOf(Activity span, params ReadOnlySpan<string> tags) =>
        int.TryParse(TextOf(span, tags), CultureInfo.InvariantCulture, out int number) ? number : null;

    private sealed record Command(TransactionContext Transaction, object? InitialTags);
}
