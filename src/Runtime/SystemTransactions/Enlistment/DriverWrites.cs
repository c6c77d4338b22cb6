using System.Diagnostics;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Client.Escapes;
using Ccr.Databases.Branches.Application;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Ccr.Runtime.SystemTransactions.Enlistment;

namespace Ccr.SystemTransactions;

/// <summary>
/// Sees a command on a driver's own connection that is not in the transaction, such as one that was opened earlier.
/// Unless it only reads, it stops retries. A write to one of Ccr's databases also fails the transaction. Npgsql and
/// MySqlConnector report each command as a span, whose text is known only at its end. That is too late to prevent the
/// write, but in time to stop a driver's COMMIT, Ccr's commit, and a retry.
/// </summary>
/// <remarks>No span is created for Ccr's own commands, or outside a transaction.</remarks>
internal static class DriverWrites
{
    private const string Key = "ccr.transaction";

    private static readonly Lazy<ActivityListener> Listener = new(Listen);

    /// <summary>The tags that the driver has passed for the span which this thread is starting.</summary>
    [ThreadStatic]
    private static object? s_initialTags;

    /// <summary>Starts to listen, for the rest of the process.</summary>
    public static void Watch() => _ = Listener.Value;

    private static ActivityListener Listen()
    {
        ActivityListener listener = new()
        {
            ShouldListenTo = static source =>
                source is { Name: DriverCommand.Npgsql or DriverCommand.MySqlConnector, Version.Length: > 0 },
            Sample = static (ref options) =>
            {
                if (AskingRequests.IsOpening(options.Source, options.Name))
                {
                    // The span tells OutsideRequests that a request comes from the driver's provider of passwords.
                    bool isWatched = TransactionContext.Locate().FindOpen() is not null;
                    return isWatched ? ActivitySamplingResult.PropagationData : ActivitySamplingResult.None;
                }

                s_initialTags = options.Tags;
                return WatcherOf(options.Source, options.Name) is null
                    ? ActivitySamplingResult.None
                    : ActivitySamplingResult.AllData;
            },
            ActivityStarted = static span =>
            {
                if (WatcherOf(span.Source, span.OperationName) is { } watcher)
                {
                    span.SetCustomProperty(Key, new Watched(watcher, s_initialTags));
                }
            },
            ActivityStopped = static span =>
            {
                if (span.GetCustomProperty(Key) is Watched watched)
                {
                    Check(new DriverCommand(span, watched.InitialTags), watched.Watcher);
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }

    /// <summary>A probe, a transaction of Ccr, or a scope that Ccr has not joined. Null if there is none.</summary>
    private static object? WatcherOf(ActivitySource driver, string name)
    {
        if (DriverSpans.IsOwnCommand || AskingRequests.IsOpening(driver, name)
            || (driver.Name == DriverCommand.MySqlConnector && name is "Commit" or "Rollback"))
        {
            return null;
        }

        WorkPlace place = TransactionContext.Locate();
        return (object?)DriverProof.Running ?? (object?)place.FindOpen() ?? place switch
        {
            Transaction scope => scope,
            WorkPlace.Outlived outlived => outlived.Scope,
            WorkPlace.None or WorkPlace.CompletedScope or WorkPlace.Entered => null,
        };
    }

    private static void Check(DriverCommand command, object watcher)
    {
        if (watcher is DriverProof.Probe probe)
        {
            probe.Seen = command;
            return;
        }

        TransactionContext? transaction = watcher as TransactionContext;
        bool isEnlisted = CurrentScope.Find().Transaction is { } ambient
            && EnlistedDrivers.HasSession(ambient, command.Backend, place => MayHaveRunAt(place, command, transaction));
        if (transaction is not null)
        {
            Check(command, transaction, isEnlisted);
        }
        else if (DatabaseOf(command, transaction: null) is { } database)
        {
            if (isEnlisted)
            {
                UnjoinedScope.Guard((Transaction)watcher, database.Name);
            }
            else if (command is { Writes: true, HasFailed: false, OptsOut: false })
            {
                UnjoinedScope.NoteWrite((Transaction)watcher, ErrorMessages.OwnWrite("The work", database.Name));
            }
        }
    }

    private static void Check(DriverCommand command, TransactionContext transaction, bool isEnlisted)
    {
        WorkPlace here = TransactionContext.Locate();
        if ((isEnlisted && here is not WorkPlace.Entered { HasUnclearScope: true })
            || (command.HasFailed && HasLostSession(transaction)))
        {
            return;
        }

        bool? writes = command.Writes;
        string[] functions = writes == false ? command.Functions : [];
        if ((writes == false && functions is []) || IsOfBranch(command, transaction) || command.OptsOut)
        {
            return;
        }

        XaDatabase? database = DatabaseOf(command, transaction);
        if (writes == false && database is not null && !Blocking.Run(OwnFunctions.MayWriteAsync(database, functions)))
        {
            return;
        }

        string who = here is WorkPlace.Middleware ? "A service's middleware" : "The work";
        string where = database?.Name ?? command.Database ?? $"{command.Host}";
        string? problem = command.HasFailed ? null : command.Problem;
        string text = problem ?? (isEnlisted ? UnclearScope.MessageFor(where)
            : writes == true ? ErrorMessages.OwnWrite(who, where)
            : ErrorMessages.OwnCommand(who, where, functions));
        transaction.Effect.Note(text);
        if (problem is not null
            || (writes == true && database is not null && !command.HasFailed && here is not WorkPlace.Middleware))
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

    private static bool IsOfBranch(DriverCommand command, TransactionContext transaction) =>
        OpenTransaction.DatabasesWithSession(command.Backend)
            .Any(one => MayHaveRunAt(DatabasePlace.Of(one), command, transaction));

    /// <summary>
    /// A session's number is unique only on its server. A host name that none of Ccr's databases has may be another
    /// name of that server, and a data source may not show its host.
    /// </summary>
    private static bool MayHaveRunAt(DatabasePlace place, DriverCommand command, TransactionContext? transaction)
    {
        (string? host, int port) = (command.Host, command.Port);
        return place.HasServer(host, port) || place.Hosts is [""] || (place.Port == port
            && !DatabasesOf(transaction).Any(one => DatabasePlace.Of(one).HasServer(host, port)));
    }

    /// <summary>Only the name counts, because an alias or a pooler may lead to the same server.</summary>
    private static XaDatabase? DatabaseOf(DriverCommand command, TransactionContext? transaction) =>
        command.Database is not { } name ? null : DatabasesOf(transaction).Concat(AmbientScopes.TenantsNamed(name))
            .Where(one => DatabasePlace.Of(one).Database == name
                && DatabasePlace.Of(one).IsOfNpgsql == command.IsOfNpgsql)
            .MaxBy(one => DatabasePlace.Of(one).HasServer(command.Host, command.Port));

    private static IEnumerable<XaDatabase> DatabasesOf(TransactionContext? transaction) => AmbientScopes.Databases
        .Concat(transaction?.ListBranches().OfType<XaBranch>().Select(one => one.Where) ?? []);

    private sealed record Watched(object Watcher, object? InitialTags);
}
